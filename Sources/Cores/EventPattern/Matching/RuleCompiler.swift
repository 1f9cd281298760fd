/// A rule as atoms: what is added to a matcher with the rule, and removed with it.
///
/// The branches of `$or` share their conditions, so each is registered once, however many branches have it.
struct CompiledRule {
    struct Condition {
        var path: [UInt8]
        var acceptsAbsence = false
        /// One of these must fire.
        var atoms: [AtomKey] = []
        /// Or there must be a token that one of these does not exclude.
        var exclusions: [AtomKey] = []
        /// See ``SharedPaths/depths``.
        var sharedDepth: Int = 0
        /// The number of branches that become candidates through this condition.
        var accesses: Int = 0

        /// Whether it needs to know how many tokens are at its path.
        var isCounted: Bool { acceptsAbsence || !exclusions.isEmpty }

        /// The atoms that make a branch a candidate. If the condition has exclusions, any token does.
        var accessKeys: [AtomKey] { exclusions.isEmpty ? atoms : [AtomKey(kind: .any)] }
    }

    struct Branch {
        /// Indexes into ``CompiledRule/conditions``.
        let conditions: [Int]
        /// Whether several of its fields are at or below one node.
        let sharesNodes: Bool
    }

    var conditions: [Condition] = []
    /// A recipe omits them, because a removal does not need them.
    private(set) var branches: [Branch] = []
    /// The number of branches that must be checked for every event.
    var unconditionalBranches: Int = 0

    init(_ pattern: Pattern) {
        // A later field can replace an earlier one in all branches.
        var indexes: [Int?] = Array(repeating: nil, count: pattern.conditions.count)
        var lists: [[Int]] = []
        for branch in pattern.branches {
            for number in branch.conditions where indexes[Int(number)] == nil {
                let condition: Pattern.Condition = pattern.conditions[Int(number)]
                indexes[Int(number)] = conditions.count
                conditions.append(Self.compile(condition, path: pattern.paths[condition.path]))
            }
            lists.append(branch.conditions.compactMap { indexes[Int($0)] })
        }
        let shared: SharedPaths = SharedPaths(conditions.map(\.path), branches: lists)
        for index in conditions.indices { conditions[index].sharedDepth = shared.depths[index] }
        branches = zip(lists, shared.branches).map { Branch(conditions: $0, sharesNodes: $1) }
    }

    private static func compile(_ condition: Pattern.Condition, path: [UInt8]) -> Condition {
        var compiled = Condition(path: path, acceptsAbsence: condition.acceptsAbsence)
        for alternative in condition.alternatives {
            guard let key = AtomKey(alternative) else { continue }
            if key.kind == .exclusion {
                if !compiled.exclusions.contains(key) { compiled.exclusions.append(key) }
            } else if !compiled.atoms.contains(key) {
                compiled.atoms.append(key)
            }
        }
        return compiled
    }

    /// What a removal needs, in bytes.
    var recipe: [UInt8] {
        var writer = KeyWriter()
        writer.append(UInt32(unconditionalBranches))
        for condition in conditions {
            writer.append(condition.path)
            writer.append(UInt8(condition.acceptsAbsence ? 1 : 0))
            writer.append(UInt32(condition.sharedDepth))
            writer.append(UInt32(condition.accesses))
            writer.append(UInt16(condition.atoms.count))
            for atom in condition.atoms { writer.append(atom) }
            writer.append(UInt16(condition.exclusions.count))
            for exclusion in condition.exclusions { writer.append(exclusion) }
        }
        return writer.bytes
    }

    init(recipe: [UInt8]) {
        var reader = KeyReader(recipe)
        unconditionalBranches = Int(reader.number(UInt32.self))
        while !reader.isAtEnd {
            var condition = Condition(path: reader.text(), acceptsAbsence: reader.number(UInt8.self) == 1)
            condition.sharedDepth = Int(reader.number(UInt32.self))
            condition.accesses = Int(reader.number(UInt32.self))
            for _ in 0..<reader.number(UInt16.self) { condition.atoms.append(reader.key()) }
            for _ in 0..<reader.number(UInt16.self) { condition.exclusions.append(reader.key()) }
            conditions.append(condition)
        }
    }

    /// Whether this rule consists of a single atom.
    var isSingleAtom: Bool {
        branches.count == 1 && conditions.count == 1 && conditions[0].atoms.count == 1 && !conditions[0].isCounted
    }
}

extension AtomKey {
    /// The key of an alternative; nil for `{"exists": false}`.
    init?(_ matcher: ValueMatcher) {
        switch matcher {
        case .bool(let value): self.init(kind: value ? .true : .false)
        case .null: self.init(kind: .null)
        case .exists(let isPresent):
            guard isPresent else { return nil }
            self.init(kind: .any)
        case .string(let text): self.init(kind: .exact, bytes: text)
        case .address(.v4(let address), _): self.init(kind: .address4, bytes: Self.word(address))
        case .address(.v6(let address), _): self.init(kind: .address6, bytes: Self.word(address))
        case .number(.comparable(let value)): self.init(kind: .number, bytes: Self.double(value))
        case .number(.opaque(let lexeme)): self.init(kind: .lexeme, bytes: lexeme)
        case .prefix(let text): self.init(kind: .prefix, bytes: text)
        case .suffix(let text): self.init(kind: .suffix, bytes: text)
        case .equalsIgnoreCase(let text): self.init(text, .foldedExact, mode: 0)
        case .prefixIgnoreCase(let text): self.init(text, .foldedPrefix, mode: 1)
        case .suffixIgnoreCase(let text): self.init(text, .foldedSuffix, mode: 2)
        case .wildcard(let wildcard): self.init(wildcard)
        case .numeric(let range): self.init(range)
        case .cidr(let block): self.init(block)
        case .anythingBut(let exclusion): self.init(exclusion)
        }
    }

    private static func word(_ number: some FixedWidthInteger) -> [UInt8] {
        var writer = KeyWriter()
        writer.append(number)
        return writer.bytes
    }

    private static func double(_ value: Double) -> [UInt8] {
        word((value == 0 ? 0 : value).bitPattern)
    }

    /// In ASCII, each letter has only one other case, so text in lower case can be looked up. Other operands keep both
    /// forms.
    private init(_ text: CaseInsensitiveText, _ folded: AtomKind, mode: UInt8) {
        guard text.text.contains(where: { $0 >= 0x80 }) else {
            self.init(kind: folded, bytes: text.text.map { $0 &- 0x41 < 26 ? $0 | 0x20 : $0 })
            return
        }
        var bytes = [mode]
        for index in 0..<text.count {
            let (lower, upper) = text.forms(at: index)
            bytes.append(UInt8(lower.count))
            bytes.append(contentsOf: lower)
            bytes.append(UInt8(upper.count))
            bytes.append(contentsOf: upper)
        }
        self.init(kind: .units, bytes: bytes)
    }

    private init(_ wildcard: Wildcard) {
        let pieces = wildcard.pieces
        if pieces.count == 1 {
            self.init(kind: .exact, bytes: pieces[0])
            return
        }
        if pieces.count == 2, pieces[0].isEmpty || pieces[1].isEmpty {
            self.init(kind: pieces[1].isEmpty ? .prefix : .suffix, bytes: pieces[pieces[1].isEmpty ? 0 : 1])
            return
        }
        var writer = KeyWriter()
        for piece in wildcard.pieces { writer.append(piece) }
        self.init(kind: .wildcard, bytes: writer.bytes)
    }

    private init(_ range: NumericRange) {
        var writer = KeyWriter()
        writer.append((range.lower?.value ?? -.infinity).bitPattern)
        writer.append((range.upper?.value ?? .infinity).bitPattern)
        writer.append(UInt8((range.lower?.isInclusive ?? false ? 1 : 0) | (range.upper?.isInclusive ?? false ? 2 : 0)))
        self.init(kind: .range, bytes: writer.bytes)
    }

    private init(_ block: AddressBlock) {
        var writer = KeyWriter()
        switch (block.first, block.last) {
        case (.v4(let first), .v4(let last)):
            writer.append(first)
            writer.append(last)
        case (.v6(let first), .v6(let last)):
            writer.append(first)
            writer.append(last)
        default: preconditionFailure("a block of two families")
        }
        self.init(kind: .block, bytes: writer.bytes)
    }

    private init(_ exclusion: ValueMatcher.Exclusion) {
        let keys: [AtomKey] =
            switch exclusion {
            case .strings(let texts): texts.map { AtomKey(kind: .exact, bytes: $0) }
            case .numbers(let numbers): numbers.map { AtomKey(kind: .number, bytes: Self.double($0)) }
            case .prefixes(let texts): texts.map { AtomKey(kind: .prefix, bytes: $0) }
            case .suffixes(let texts): texts.map { AtomKey(kind: .suffix, bytes: $0) }
            case .equalsIgnoreCase(let texts): texts.map { AtomKey($0, .foldedExact, mode: 0) }
            case .wildcards(let wildcards): wildcards.map { AtomKey($0) }
            }
        var writer = KeyWriter()
        var seen: Set<AtomKey> = []
        for key in keys where seen.insert(key).inserted { writer.append(key) }
        self.init(kind: .exclusion, bytes: writer.bytes)
    }

    /// The keys of the values that an exclusion names.
    var excluded: [AtomKey] {
        var reader = KeyReader(bytes)
        var keys: [AtomKey] = []
        while !reader.isAtEnd { keys.append(reader.key()) }
        return keys
    }

    /// The atom that triggers the check of a wildcard: the beginning of the wildcard, its end, or some bytes in its middle.
    /// Text without these bytes cannot match. This is a pure function, so removing a rule finds the same atom as adding it.
    var trigger: AtomKey {
        var reader = KeyReader(bytes)
        var pieces: [[UInt8]] = []
        while !reader.isAtEnd { pieces.append(reader.text()) }
        let first = pieces[0]
        let last = pieces[pieces.count - 1]
        var longest: [UInt8] = []
        for piece in pieces.dropFirst().dropLast() where piece.count > longest.count { longest = piece }
        if first.count >= min(3, max(last.count, longest.count)), !first.isEmpty {
            return AtomKey(kind: .prefix, bytes: first)
        }
        if last.count >= min(3, longest.count), !last.isEmpty { return AtomKey(kind: .suffix, bytes: last) }
        guard !longest.isEmpty else { return AtomKey(kind: .prefix) }
        // From a long piece, take an arbitrary run of bytes. Otherwise all wildcards with the same beginning would share
        // one.
        let length = min(4, longest.count)
        var best: (hash: UInt64, gram: [UInt8]) = (0, [])
        for start in 0...(longest.count - length) {
            let gram = AtomKey(kind: .gram, bytes: Array(longest[start..<(start + length)]))
            let hash = gram.withKey { $0.hash }
            if best.gram.isEmpty || hash > best.hash { best = (hash, gram.bytes) }
        }
        return AtomKey(kind: .gram, bytes: best.gram)
    }
}
