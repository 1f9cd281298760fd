/// Decides which edits of one file apply. A file owns the entries and fields that files have declared, until a command changes them.
struct FileReview {
    let input: FileInput
    private(set) var edits: [StateEdit] = []
    /// What to remember if the edits are applied, by key.
    private(set) var declarations: [String: Declaration] = [:]
    private(set) var refusals: [String: String] = [:]
    /// The keys whose edits wait for consent. What they take away is suspended meanwhile.
    private(set) var heldBack: Set<String> = []
    /// The keys that the file lacks, but no longer governs.
    private(set) var disowned: Set<String> = []
    /// Whether the file is the latest version from now on.
    private(set) var isLatest: Bool = false

    private let state: CellState
    private let ports: IdentityPorts
    /// The keys that the member's files add or change at the same time.
    private let arriving: Set<String>
    private let isEarlier: Bool
    /// Whether the cell has never had this version of the file.
    private let isNew: Bool
    /// Whether a file that the node used to write has been replaced by one with none of its accounts.
    private let isReplaced: Bool
    /// Whether it is a configuration without any account. That may be a template that has failed, so it deletes nothing.
    private let isBlank: Bool
    /// The accounts and users that hold something which a command has made.
    private var holders: Set<String> = []
    /// Those that hold something whose removal waits for consent.
    private var waiting: Set<String> = []

    private static let consent: String = "To confirm that, run `busbar config reload --yes`"

    /// `moving` are the digests of the keys that the member's files add or change.
    init(_ input: FileInput, of state: CellState, arriving: Set<String>, moving: Set<String>, _ ports: IdentityPorts) {
        self.input = input
        self.state = state
        self.ports = ports
        self.arriving = arriving
        let versions: FileVersions = FileVersions(input.source, in: state)
        let removed: [String] = input.changes.filter { $0.value == nil }.keys.sorted(by: >)
        isEarlier = input.intent < .confirm && versions.isEarlier(input.digest)
        isNew = !versions.digests.contains(input.digest)
        let isAdoptedAccount: (Declaration) -> Bool = { $0.isAdopted && IdentityKey($0.key)?.isAccount == true }
        isReplaced =
            removed.contains { isAdoptedAccount(state.declaration(of: $0)) }
            && !state.declarations(of: input.source).contains {
                isAdoptedAccount($0) && $0.files[input.member] != nil && input.changes[$0.key] != .some(nil)
            }
        isBlank = input.source == .accounts && input.digest == FileSource.digest(of: [:])
        if input.source == .identities, !removed.isEmpty { findHolders() }
        // Children come before their parents.
        for key in removed { review(key, nil) }
        keepContentOfWaitingAccounts(except: moving)
        for case (let key, let value?) in input.changes.sorted(by: { $0.key < $1.key }) { review(key, value) }
        guard !isBlank || refusals.isEmpty else { return }
        isLatest =
            input.intent == .note
            ? input.isComplete && isNew
            : !isEarlier && !input.changes.isEmpty
    }

    /// An account whose removal waits for consent loses nothing that is in it, except the keys that go to another account.
    private mutating func keepContentOfWaitingAccounts(except moving: Set<String>) {
        for edit in edits {
            guard let path = IdentityKey(edit.key), let present = state.entries[edit.key], heldBack.contains(path.root),
                !(path.isAccessKey && moving.contains(ports.secret(edit.key, present)))
            else { continue }
            declarations[edit.key] = nil
            heldBack.insert(edit.key)
        }
        edits.removeAll { heldBack.contains($0.key) }
    }

    private mutating func findHolders() {
        for key in state.entries.keys where input.source.contains(key) {
            let declaration: Declaration = state.declaration(of: key)
            guard declaration.applied == nil && declaration.files[input.member] == nil, let path = IdentityKey(key),
                !path.principalKeys.contains(where: isLeaving)
            else { continue }
            holders.formUnion(sequence(first: key, next: CellState.parent).dropFirst())
        }
    }

    /// Whether the file removes a user that the other file does not take over. It goes with the keys that commands have given it.
    private func isLeaving(_ user: String) -> Bool {
        guard input.changes[user] == .some(nil), let twin = IdentityKey(user)?.twin else { return false }
        return state.entries[twin] == nil && !arriving.contains(twin)
    }

    private mutating func review(_ key: String, _ value: String?) {
        guard !refusesUngoverned(key, value) else { return }
        var declaration: Declaration = state.declaration(of: key)
        let present: String? = state.entries[key]
        if input.isWrittenByNode == true, present != nil, declaration.applied == nil { declaration.isAdopted = true }
        if input.intent == .overwrite, input.source == .settings { declaration.applied = present }
        // After a restore, the cell does not know what the file had before it suspended the entry.
        let isUnknown: Bool = declaration.files[input.member] == value && !state.suspension(of: key).files.isEmpty
        let base: String? =
            input.intent == .overwrite || isUnknown ? declaration.applied : declaration.files[input.member]
        declaration.files[input.member] = value
        if value == present { return remember(declaration, applied: value) }
        if value != nil, value == declaration.applied { return remember(declaration, applied: value) }
        guard input.intent > .note else { return }
        if isUnknown, !isNew, input.intent < .confirm {
            return refuse(key, "not applied, because it was held back before the restore. \(Self.consent)")
        }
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

    /// Refuses the edits that cannot reach their account, so that they do not pass for applied. They are offered again, and so apply if
    /// a moved account returns. A general confirmation does not end that, because scripts give it to revoke keys.
    private mutating func refusesUngoverned(_ key: String, _ value: String?) -> Bool {
        guard let path = IdentityKey(key) else { return false }
        let hasMoved: Bool = state.editsDepartedAccount(key, to: value)
        guard
            hasMoved || isReplaced && value == nil && state.entries[key] != nil && state.declaration(of: key).isAdopted
        else { return false }
        let cause: String =
            hasMoved
            ? "account \(path.account) has moved to another cell, which does not read this file"
            : "this file replaces one that the node has written"
        guard input.changes[path.root] == .some(nil) else {
            let remedy: String =
                path.isAccessKey
                ? "Unless you have revoked the key there, run `busbar key delete \(path.name)` in that cell"
                : "Make the change with a command"
            refusals[key] =
                "not applied, because \(cause). \(remedy). Then remove the account from the file, and run "
                + "`busbar config reload --disown`"
            return true
        }
        if input.disowns == true {
            var declaration: Declaration = state.declaration(of: key)
            declaration.files[input.member] = nil
            remember(declaration, applied: nil)
            disowned.insert(key)
        } else if path.isAccount {
            let place: String = hasMoved ? " in that cell" : ""
            refusals[key] =
                "\(cause), so it stays \(hasMoved ? "there " : "")with its keys. To revoke them, run `busbar key delete ID` or "
                + "`busbar tenant remove \(path.account)`\(place). To keep what is left, run `busbar config reload --disown`"
        }
        return true
    }

    private mutating func remove(_ declaration: Declaration, _ path: IdentityKey, present: String, base: String?) {
        let key: String = declaration.key
        if isBlank { return keep(declaration, path) }
        let isOwnCredential: Bool =
            path.isCredential
            && base.map { !path.isAccessKey || ports.secret(key, $0) == ports.secret(key, present) } == true
        guard isOwnCredential || declaration.applied != nil || declaration.isAdopted else {
            return remember(declaration, applied: nil)
        }
        if isEarlier { return refuseAsEarlier(key, nil) }
        if isOwnCredential { return change(declaration, to: nil) }
        if holders.contains(key) {
            refusals[key] = "it stays, because commands have made users or keys in it. Remove it with a command"
            return remember(declaration, applied: nil)
        }
        guard input.intent < .confirm else { return change(declaration, to: nil) }
        let account: String = path.root
        if input.changes[account] == .some(nil), !holders.contains(account), state.entries[path.otherAccount] == nil,
            !arriving.contains(path.otherAccount), ports.hasData(path.account)
        {
            refuse(key, "not removed, because account \(path.account) has resources or events. \(Self.consent)")
        } else if present != declaration.applied || waiting.contains(key) {
            refuse(key, "not removed, because a command has changed it. \(Self.consent)")
        } else {
            change(declaration, to: nil)
        }
    }

    /// For a configuration without accounts. It can let go only of an account in which commands have made everything.
    private mutating func keep(_ declaration: Declaration, _ path: IdentityKey) {
        let key: String = declaration.key
        guard path.isAccount else {
            // An overwrite also offers what only the files of other members have.
            let isSuspended: Bool = state.suspension(of: key).files[input.member] != nil
            if isSuspended || state.declaration(of: key).files[input.member] != nil { heldBack.insert(key) }
            return
        }
        guard state.entries[path.otherAccount] != nil, !state.entries.keys.contains(where: { $0.hasPrefix(key + "/") })
        else {
            refusals[key] =
                "its keys and roles are only suspended, because a configuration without any account deletes nothing. "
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
        if isEarlier { return refuseAsEarlier(key, value) }
        guard path.isAccessKey || input.intent >= .confirm || base == nil && declaration.applied == nil else {
            return refuse(key, "not added, because the cell has removed it. \(Self.consent)")
        }
        change(declaration, to: value)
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
        // A move seals the same secret anew.
        let isSameKey: Bool = path.isAccessKey && ports.secret(key, value) == ports.secret(key, present)
        for name in wanted.names(differingFrom: EntryFields(base)) where wanted[name] != applied[name] {
            let isSwitch: Bool = path.isAccessKey && name == EntryFields.active
            if wanted[name] == next[name] || (isSwitch ? wanted.isInactive && !isEarlier : isSameKey) {
                next[name] = wanted[name]
            } else if isSwitch, !wanted.isInactive {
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
            refuse(key, refusal)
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
        heldBack.insert(key)
        if let parent = CellState.parent(of: key) { waiting.insert(parent) }
    }

    private mutating func refuseAsEarlier(_ key: String, _ value: String?) {
        refuse(key, Self.earlier(value == nil ? "remove it" : state.entries[key] == nil ? "add it" : "change it"))
    }

    private static func earlier(_ effect: String) -> String {
        "not applied, because this is an earlier version of the file, which would \(effect). \(consent)"
    }
}
