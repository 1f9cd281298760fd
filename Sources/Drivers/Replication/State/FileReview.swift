/// Decides which edits of one file apply. A file owns the entries and fields that files have declared, until a command changes them.
struct FileReview {
    let input: FileInput
    private(set) var edits: [StateEdit] = []
    /// What to remember if the edits are applied, by key.
    private(set) var declarations: [String: Declaration] = [:]
    private(set) var refusals: [String: String] = [:]
    /// Whether the file is the latest version from now on.
    private(set) var isLatest: Bool = false

    private let state: CellState
    private let ports: IdentityPorts
    /// The keys of the accounts that the member's files add or change at the same time.
    private let newAccounts: Set<String>
    private let isEarlier: Bool
    /// Whether a file that the node used to write has been replaced by another.
    private let isReplaced: Bool
    /// Whether it is a configuration without any account. That may be a template that has failed, so it removes nothing.
    private let isBlank: Bool
    /// The active keys that the file removes. Another ID for one of them gives nobody more access.
    private var leaving: [StoredKey] = []
    /// The accounts and users that hold something which a command has made.
    private var holders: Set<String> = []
    /// Those that hold something whose removal waits for consent.
    private var waiting: Set<String> = []

    private static let consent: String = "To confirm that, run `busbar config reload --yes`"

    /// `moving` are the digests of the keys that the member's files add or change.
    init(_ input: FileInput, of state: CellState, newAccounts: Set<String>, moving: Set<String>, _ ports: IdentityPorts)
    {
        self.input = input
        self.state = state
        self.ports = ports
        self.newAccounts = newAccounts
        let versions: FileVersions = FileVersions(input.source, in: state)
        let removed: [String] = input.changes.filter { $0.value == nil }.keys.sorted(by: >)
        isEarlier = input.intent < .confirm && versions.isEarlier(input.digest)
        isReplaced = removed.contains { IdentityKey($0)?.isAccount == true && state.declaration(of: $0).isAdopted }
        isBlank = input.source == .accounts && input.digest == FileSource.digest(of: [:])
        if input.source == .identities, !removed.isEmpty { findHolders() }
        // Children come before their parents.
        for key in removed { review(key, nil) }
        withhold(except: moving)
        if isEarlier { leaving = edits.compactMap { state.storedKey($0.key, ports) }.filter(\.isActive) }
        for case (let key, let value?) in input.changes.sorted(by: { $0.key < $1.key }) { review(key, value) }
        guard !isBlank || refusals.isEmpty else { return }
        isLatest =
            input.intent == .note
            ? input.isComplete && !versions.digests.contains(input.digest)
            : !isEarlier && !input.changes.isEmpty
                || isEarlier && refusals.isEmpty && !edits.isEmpty
    }

    /// An account whose removal waits for consent keeps its users and roles, and its keys only stop working.
    private mutating func withhold(except moving: Set<String>) {
        var kept: [StateEdit] = []
        for edit in edits {
            guard let path = IdentityKey(edit.key), let present = state.entries[edit.key],
                input.changes[path.root] == .some(nil), refusals[path.root]?.hasSuffix(Self.consent) == true,
                path.isAccessKey ? !moving.contains(ports.secret(edit.key, present)) : !path.isCredential
            else {
                kept.append(edit)
                continue
            }
            declarations[edit.key] = nil
            if path.isAccessKey, let mark = state.withholding(path, for: input.member) { kept.append(mark) }
        }
        edits = kept
    }

    /// Whether the file has a withheld key again, with the same secret.
    private func releases(_ key: String, _ value: String?) -> Bool {
        guard let member = state.withholder(of: key), let value, let present = state.entries[key] else { return false }
        return (member == input.member || input.intent == .overwrite)
            && ports.secret(key, value) == ports.secret(key, present)
    }

    private mutating func findHolders() {
        for key in state.entries.keys where input.source.contains(key) {
            let declaration: Declaration = state.declaration(of: key)
            let isForeign: Bool =
                declaration.applied == nil && declaration.files[input.member] == nil
                || isReplaced && declaration.isAdopted
            if isForeign { holders.formUnion(sequence(first: key, next: CellState.parent).dropFirst()) }
        }
    }

    private mutating func review(_ key: String, _ value: String?) {
        guard !holdsBackForDeparture(key, value) else { return }
        var declaration: Declaration = state.declaration(of: key)
        let present: String? = state.entries[key]
        if input.isWrittenByNode == true, present != nil, declaration.applied == nil { declaration.isAdopted = true }
        if input.intent == .overwrite, input.source == .settings { declaration.applied = present }
        let base: String? = input.intent == .overwrite ? declaration.applied : declaration.files[input.member]
        declaration.files[input.member] = value
        if releases(key, value), let path = IdentityKey(key) {
            edits.append(StateEdit(key: CellState.withheldPrefix + path.name, value: nil))
        }
        if value == present { return remember(declaration, applied: value) }
        if value != nil, value == declaration.applied { return remember(declaration, applied: value) }
        guard input.intent > .note else { return }
        guard let path = IdentityKey(key) else {
            guard value != declaration.applied else { return remember(declaration, applied: value) }
            return isEarlier ? refuseAsEarlier(key, value) : change(declaration, to: value)
        }
        switch (present, value) {
        case (let present?, nil): remove(declaration, path, present: present, base: base)
        case (nil, let value?): add(declaration, path, value, base: base)
        case (let present?, let value?): update(declaration, path, present: present, base: base, to: value)
        case (nil, nil): assertionFailure("equal values need no review")
        }
    }

    /// Refuses the edits of an account that has moved away. They are offered again, so they apply if it returns.
    private mutating func holdsBackForDeparture(_ key: String, _ value: String?) -> Bool {
        guard let path: IdentityKey = IdentityKey(key), state.editsDepartedAccount(key, to: value),
            !(isReplaced && state.declaration(of: key).isAdopted)
        else { return false }
        let cause: String = "account \(path.account) has moved to another cell, which does not read this file"
        guard input.changes[path.root] == .some(nil) else {
            let remedy: String =
                path.isAccessKey
                ? "The key still works there: revoke it with `busbar key delete \(path.name)`"
                : "Make the change with a command"
            refuse(key, "not applied, because \(cause). \(remedy), and remove the account from the file")
            return true
        }
        guard input.intent < .confirm else { return false }
        if path.isAccount { refuse(key, "\(cause), so it stays there with its keys. \(Self.consent)") }
        return true
    }

    private mutating func remove(_ declaration: Declaration, _ path: IdentityKey, present: String, base: String?) {
        let key: String = declaration.key
        if isReplaced, declaration.isAdopted { return remember(declaration, applied: nil) }
        if isBlank { return keep(declaration, path) }
        if path.isCredential, let base, !path.isAccessKey || ports.secret(key, base) == ports.secret(key, present) {
            return change(declaration, to: nil)
        }
        guard declaration.applied != nil || declaration.isAdopted else { return remember(declaration, applied: nil) }
        if isEarlier { return refuseAsEarlier(key, nil) }
        if holders.contains(key) {
            refusals[key] = "it stays, because commands have made users or keys in it. Remove it with a command"
            return remember(declaration, applied: nil)
        }
        guard input.intent < .confirm else { return change(declaration, to: nil) }
        let account: String = path.root
        if input.changes[account] == .some(nil), !holders.contains(account), state.entries[path.otherAccount] == nil,
            !newAccounts.contains(path.otherAccount), ports.hasData(path.account)
        {
            refuse(key, "not removed, because account \(path.account) has resources or events. \(Self.consent)")
        } else if present != declaration.applied || waiting.contains(key) {
            refuse(key, "not removed, because a command has changed it. \(Self.consent)")
        } else {
            change(declaration, to: nil)
        }
    }

    /// For a configuration without accounts. An account of which it has declared nothing but itself can still become one of commands.
    private mutating func keep(_ declaration: Declaration, _ path: IdentityKey) {
        let key: String = declaration.key
        guard path.isAccount else { return }
        guard state.entries[path.otherAccount] != nil, !state.entries.keys.contains(where: { $0.hasPrefix(key + "/") })
        else {
            refusals[key] =
                "it stays with its keys, because a configuration without any account changes nothing. "
                + "Declare it again, or remove it with `busbar tenant remove`"
            return
        }
        guard input.intent < .confirm else { return change(declaration, to: nil) }
        refuse(key, "not removed, because the configuration has no account. \(Self.consent)")
    }

    private mutating func add(_ declaration: Declaration, _ path: IdentityKey, _ value: String, base: String?) {
        let key: String = declaration.key
        // A deleted secret is refused later, and for good.
        if path.isAccessKey, state.isDeleted(ports.secret(key, value), of: path.account) {
            return change(declaration, to: value)
        }
        if isEarlier, !path.isAccessKey || !isRenamed(key, value) { return refuseAsEarlier(key, value) }
        guard path.isAccessKey || input.intent >= .confirm || base == nil && declaration.applied == nil else {
            return refuse(key, "not added, because the cell has removed it. \(Self.consent)")
        }
        change(declaration, to: value)
    }

    private func isRenamed(_ key: String, _ value: String) -> Bool {
        let bare: String? = leaving.isEmpty ? nil : state.bareSecret(key, value, ports)
        return leaving.contains { $0.bare == bare && CellState.parent(of: $0.key) == CellState.parent(of: key) }
    }

    private mutating func update(
        _ declaration: Declaration,
        _ path: IdentityKey,
        present: String,
        base: String?,
        to value: String
    ) {
        let key: String = declaration.key
        let wanted: EntryFields = EntryFields(value)
        var next: EntryFields = EntryFields(present)
        var applied: EntryFields = EntryFields(declaration.applied)
        var refusal: String?
        for name in wanted.names(differingFrom: EntryFields(base)) where wanted[name] != applied[name] {
            let isSwitch: Bool = path.isAccessKey && name == EntryFields.active
            if wanted[name] == next[name] || isSwitch && wanted.isInactive {
                next[name] = wanted[name]
            } else if isSwitch {
                refusal = "it stays inactive: only `busbar key activate` reactivates a key"
            } else if isEarlier {
                refusal = Self.earlier("change it")
            } else if next[name] != applied[name], input.intent != .confirm {
                let field: String = name.isEmpty ? "it" : "`\(name.joined(separator: "."))`"
                refusal = "not applied, because a command has set \(field). \(Self.consent)"
            } else {
                next[name] = wanted[name]
            }
            if next[name] == wanted[name] { applied[name] = wanted[name] }
        }
        if !next.names(differingFrom: EntryFields(present)).isEmpty {
            edits.append(StateEdit(key: key, value: ports.canonical(key, next.text), since: state.revision))
        }
        var declaration: Declaration = declaration
        if let refusal {
            refusals[key] = refusal
            declaration.files[input.member] = state.declaration(of: key).files[input.member]
            guard declaration.applied != nil else { return }
        }
        let isWhole: Bool = declaration.applied == nil || applied.names(differingFrom: wanted).isEmpty
        remember(declaration, applied: isWhole ? value : ports.canonical(key, applied.text))
    }

    private mutating func change(_ declaration: Declaration, to value: String?) {
        // Without a revision, a removal also undoes a command about a setting.
        let since: UInt64? = input.intent == .overwrite ? nil : state.revision
        edits.append(StateEdit(key: declaration.key, value: value, since: since))
        remember(declaration, applied: value)
    }

    private mutating func remember(_ declaration: Declaration, applied: String?) {
        var declaration: Declaration = declaration
        declaration.applied = applied
        if input.first?.isAdopted == true { declaration.isAdopted = true }
        declarations[declaration.key] = declaration
    }

    private mutating func refuse(_ key: String, _ reason: String) {
        refusals[key] = reason
        if let parent = CellState.parent(of: key) { waiting.insert(parent) }
    }

    private mutating func refuseAsEarlier(_ key: String, _ value: String?) {
        refuse(key, Self.earlier(value == nil ? "remove it" : state.entries[key] == nil ? "add it" : "change it"))
    }

    private static func earlier(_ effect: String) -> String {
        "not applied, because this is an earlier version of the file, which would \(effect). \(consent)"
    }
}
