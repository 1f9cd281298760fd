/// A change of one entry in the files of a member.
package struct StateEdit: Codable, Equatable, Sendable {
    package var key: String
    /// The new value; nil removes the entry and its children.
    package var value: String?
    /// Whether the member's files lacked the entry before.
    package var isAddition: Bool
    /// A revision of the cell state that is older than the edit; nil to apply the edit whatever has happened since.
    package var since: UInt64?
    /// Whether the new value only takes access away, so that the edit is never stale.
    package var isDeactivation: Bool = false

    package init(key: String, value: String?, isAddition: Bool = true, since: UInt64? = nil) {
        (self.key, self.value, self.isAddition, self.since) = (key, value, isAddition, since)
    }

    package var isRevocation: Bool { value == nil || isDeactivation }

    /// The edits that a majority of the members propose, in the order of their keys.
    package static func agreed(among proposals: [[StateEdit]], memberCount: Int) -> [StateEdit] {
        let byKey = Dictionary(grouping: proposals.joined(), by: \.key)
        return byKey.sorted { $0.key < $1.key }.compactMap { _, edits in
            edits.sorted { $0.since ?? .max < $1.since ?? .max }
                .first { edit in edits.count { $0.value == edit.value } > memberCount / 2 }
        }
    }
}
