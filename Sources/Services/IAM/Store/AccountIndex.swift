import SansIO

/// The secondary indexes of one account's IAM rows.
package struct AccountIndex {
    /// What an identity can refer to.
    package enum Reference: Hashable {
        case attachment(policyARN: String)
        case boundary(policyARN: String)
        case membership(groupID: String)
        /// The identity is the role of a ``Team``.
        case team
        /// The identity is a role that counts as the account's first.
        case placeholderEnd
    }

    /// In the order of the lower-case names.
    private(set) var names: [IAMIdentity.Kind: [(name: String, id: String)]] = [:]
    /// The ids of the identities with each reference.
    private(set) var referrers: [Reference: Set<String>] = [:]
    /// The ids of access keys, by the id of their user.
    private(set) var keys: [String: Set<String>] = [:]

    func id(_ kind: IAMIdentity.Kind, named name: String) -> String? {
        let entry = names[kind]?.dropFirst(position(kind, name)).first
        return entry?.name.utf8.elementsEqual(name.lowercased().utf8) == true ? entry?.id : nil
    }

    mutating func replace(_ old: IAMIdentity?, with new: IAMIdentity?) {
        if let old {
            let position = position(old.kind, old.name)
            if old.name != new?.name { names[old.kind]?.remove(at: position) }
            for reference in Self.references(of: old) { referrers.remove(old.id, at: reference) }
        }
        guard let new else { return }
        if old?.name != new.name {
            let position = position(new.kind, new.name)
            names[new.kind, default: []].insert((new.name.lowercased(), new.id), at: position)
        }
        for reference in Self.references(of: new) { referrers[reference, default: []].insert(new.id) }
    }

    mutating func replace(_ old: IAMAccessKey?, with new: IAMAccessKey?) {
        if let old { keys.remove(old.id, at: old.userID) }
        if let new { keys[new.userID, default: []].insert(new.id) }
    }

    private func position(_ kind: IAMIdentity.Kind, _ name: String) -> Int {
        let lowered = name.lowercased()
        return names[kind]?.orderedIndex { $0.name < lowered } ?? 0
    }

    private static func references(of identity: IAMIdentity) -> [Reference] {
        var all = identity.attachedPolicies.map(Reference.attachment) + identity.groups.map(Reference.membership)
        if let boundary = identity.boundary { all.append(.boundary(policyARN: boundary)) }
        if identity.isTeam { all.append(.team) }
        if identity.endsPlaceholders { all.append(.placeholderEnd) }
        return all
    }
}

extension Dictionary where Value == Set<String> {
    fileprivate mutating func remove(_ element: String, at key: Key) {
        self[key]?.remove(element)
        if self[key]?.isEmpty == true { self[key] = nil }
    }
}
