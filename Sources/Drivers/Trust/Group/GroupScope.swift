/// The cells on which a command acts. The files of its machine may be outdated, so the record prevails.
package struct GroupScope: Equatable, Sendable {
    /// The cells of the group, in order.
    package let names: [String]
    /// Those that get no new accounts.
    package let leaving: [String]
    /// The cells that the files list, although they are removed.
    package let removed: [String]

    /// `listed` are the cells in the files, which know a new cell before the record does. `record` is nil if no cell has sent one.
    package init(listed: [String], record: GroupRecord?) {
        let recorded: [String] = record?.names ?? []
        let all: [String] = recorded + listed.filter { record?.state(of: $0) == nil }
        names = recorded.isEmpty ? all : all.prefix(1) + all.dropFirst().sorted()
        leaving = all.filter { record?.state(of: $0) == .leaving }
        removed = listed.filter { record?.state(of: $0) == .removed }
    }
}
