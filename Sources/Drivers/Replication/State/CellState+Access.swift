import AccessReview

/// Holds the changes of identities to the rules of access, whether a file or a command has made them.
extension CellState {
    /// Why the change since `former` has not done what it names, or has done more; nil if it follows the rules.
    ///
    /// - Parameters:
    ///   - former: the state before the change.
    ///   - named: the new values that the command or the files ask for, by key.
    ///   - ports: names the entries.
    /// - Returns: the reasons, as one sentence.
    func breach(since former: CellState, naming named: [String: String?], _ ports: IdentityPorts) -> String? {
        let changed: [String] = former.entries.keysDiffering(from: entries)
        let accounts = Set((changed + named.keys).compactMap { IdentityKey($0)?.account })
        guard !accounts.isEmpty else { return nil }
        let before: [String: AccessEntry] = former.access(in: accounts, ports)
        let after: [String: AccessEntry] = access(in: accounts, ports)
        func isNamed(_ key: String, withValue hasValue: Bool) -> Bool {
            if let value = named[key] { return (value != nil) == hasValue }
            let owners: [String] = IdentityKey(key)?.principalKeys ?? []
            let isDeclared: Bool = owners.contains { entries[$0] != nil && declaration(of: $0).applied != nil }
            return owners.contains { named[$0].map { $0 != nil } == hasValue } && (hasValue || !isDeclared)
        }
        // What goes from one place to another is named in both, and stays.
        let adds = Set(after.filter { isNamed($0.key, withValue: true) }.values)
        let removes = Set(before.filter { isNamed($0.key, withValue: false) }.values).subtracting(adds)
        // A revoked secret ends each key that has it, and an account ends all that is in it.
        let replaces: Set<AccessIntent.Scope> = [.init(.credential), .init(.role)]
        let request = AccessIntent(adds: adds, removes: removes, replaces: replaces)
        switch AccessChange(before: Set(before.values), after: Set(after.values), request: request).verdict {
        case .apply: return nil
        case .refuse(let reasons): return reasons.joined(separator: "; ")
        case .needsConsent(let gains): return gains.joined(separator: "; ") + ", although nothing asks for that"
        }
    }

    /// What the edits of a command name. A mark stands for its key, and an inactive key for none.
    func named(by edits: [StateEdit]) -> [String: String?] {
        var named: [String: String?] = [:]
        var isLifted: [String: Bool] = [:]
        for edit in edits {
            if IdentityKey(edit.key) != nil {
                named[edit.key] = .some(EntryFields(edit.value).isInactive ? nil : edit.value)
            } else if let prefix = [Self.inactivePrefix, Suspension.keyPrefix].first(where: edit.key.hasPrefix) {
                let name = String(edit.key.dropFirst(prefix.count))
                isLifted[name] = edit.value == nil && isLifted[name] != false
            }
        }
        guard !isLifted.isEmpty else { return named }
        for (key, value) in entries where named[key] == nil {
            guard let path = IdentityKey(key), path.isAccessKey, let lifts = isLifted[path.name] else { continue }
            named[key] = .some(lifts ? value : nil)
        }
        return named
    }

    /// The credentials and the roles of some accounts that are in force, by key.
    private func access(in accounts: Set<String>, _ ports: IdentityPorts) -> [String: AccessEntry] {
        var found: [String: AccessEntry] = [:]
        for (key, value) in entries {
            guard let path = IdentityKey(key), path.isCredential || path.isRole, accounts.contains(path.account),
                !isSuspended(key), !(path.isAccessKey && isInactive(path, value))
            else { continue }
            let kind: AccessEntry.Kind = path.isRole ? .role : .credential
            found[key] = AccessEntry(kind, holder: "account \(path.account)", item: "the \(ports.subject(key))")
        }
        return found
    }

    /// Removes what must not outlive the entries that are gone since `former`: their suspensions, and the keys that commands have made
    /// for a declared user, unless the identity file takes the user over with one of the `arriving` keys.
    package mutating func removeDependents(since former: CellState, except arriving: Set<String> = []) {
        var gone: [String] = former.entries.keys.filter { entries[$0] == nil && IdentityKey($0)?.isPrincipal == true }
        let holders: [String] = gone.compactMap { key in
            guard let path = IdentityKey(key), path.isDeclared, !arriving.contains(path.twin),
                entries[path.twin] != nil, declaration(of: path.twin).applied == nil
            else { return nil }
            return path.twin
        }
        gone += former.entries.keys.filter { entries[$0] == nil && IdentityKey($0)?.isCertificate == true }
        let rows: [StateEdit] = gone.map { Suspension(key: $0, files: [:]).edit }
        if !gone.isEmpty { apply(rows + holders.map { StateEdit(key: $0, value: nil) }) }
    }
}
