package project

import (
	"encoding/binary"
	"fmt"
	"syscall"
)

// Linux stores POSIX access control lists in extended attributes. The format is defined in its headers
// linux/posix_acl.h and linux/posix_acl_xattr.h.
const (
	accessACL  = "system.posix_acl_access"
	defaultACL = "system.posix_acl_default"
	aclVersion = 2

	tagOwner = 0x01
	tagUser  = 0x02
	tagGroup = 0x04
	tagMask  = 0x10
	tagOther = 0x20

	noID = 0xffffffff

	permExecute = 1
	permWrite   = 2
	permRead    = 4
)

type aclEntry struct {
	tag, permissions uint16
	id               uint32
}

// restrictDir admits only the owner and the containers to a directory. What is later created in it
// inherits that, because a default ACL takes the place of the umask.
func restrictDir(path string) error {
	if err := setACL(path, accessACL, permRead|permExecute); err != nil {
		return err
	}
	return setACL(path, defaultACL, permRead|permExecute)
}

// restrictFile lets only the owner and the containers read a file.
func restrictFile(path string) error { return setACL(path, accessACL, permRead) }

// setACL gives permissions to the containers and the owner, who may also write, and none to anyone else.
func setACL(path, attribute string, permissions uint16) error {
	value := binary.LittleEndian.AppendUint32(nil, aclVersion)
	for _, e := range []aclEntry{
		{tagOwner, permissions | permWrite, noID},
		{tagUser, permissions, containerUser},
		{tagGroup, 0, noID},
		{tagMask, permissions, noID},
		{tagOther, 0, noID},
	} {
		value = binary.LittleEndian.AppendUint16(value, e.tag)
		value = binary.LittleEndian.AppendUint16(value, e.permissions)
		value = binary.LittleEndian.AppendUint32(value, e.id)
	}
	if err := syscall.Setxattr(path, attribute, value, 0); err != nil {
		return fmt.Errorf("set access control list: %w", err)
	}
	return nil
}
