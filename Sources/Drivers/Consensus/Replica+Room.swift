/// Which members have too little room on their disks.
extension Replica {
    /// Whether a member's disk has too little room, as far as this member knows.
    public func isFull(_ member: UInt64) -> Bool { member == id ? isFull : fullMembers.contains(member) }

    /// On the active member: whether so many disks have too little room that the cell would soon stop.
    public var isCellFull: Bool {
        let voters = members.filter(\.votes)
        return voters.count { !isFull($0.id) } <= voters.count / 2
    }

    /// On the active member: the bytes that so many disks still take that the cell can go on.
    public var cellRoomBytes: Int {
        let voters = members.filter(\.votes)
        let bytes = voters.map { $0.id == id ? roomBytes : rooms[$0.id] ?? .max }.sorted(by: >)
        return bytes.isEmpty ? .max : bytes[bytes.count / 2]
    }
}
