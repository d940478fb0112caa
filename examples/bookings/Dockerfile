FROM debian:13-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends python3-psycopg \
 && rm -rf /var/lib/apt/lists/*
COPY bookings.py /app/
USER nobody
ENTRYPOINT ["python3", "-u", "/app/bookings.py"]
