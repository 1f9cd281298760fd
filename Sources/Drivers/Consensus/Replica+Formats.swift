/// Which kinds of changes the log may contain. Members read different formats while the cell is upgraded.
extension Replica {
    /// Notes a format that the log uses: one that this member has found there, or with which it begins.
    public func use(format: UInt8) { usedFormat = max(usedFormat, format) }

    /// On the active member: the newest format that all members read. It never falls behind the one in use, and members that have not
    /// answered yet do not raise it.
    public var commonFormat: UInt8 {
        max(usedFormat, members.map { format(of: $0.id) ?? usedFormat }.min() ?? usedFormat)
    }

    /// The newest format that a member reads; nil if this member does not know.
    public func format(of member: UInt64) -> UInt8? { member == id ? settings.format : formats[member] }
}
