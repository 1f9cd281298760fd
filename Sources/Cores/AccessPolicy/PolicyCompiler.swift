import EventModel

/// Fills ``PolicyTables`` from statements.
struct PolicyCompiler {
    private(set) var tables = PolicyTables()
    private let hasVariables: Bool
    private let isOfResource: Bool

    init(version: PolicyDocument.Version, attachment: PolicyDocument.Attachment) {
        isOfResource = attachment == .resource
        hasVariables = version == .v2012
    }

    mutating func add(_ statement: PolicyStatement) {
        let principals = addPrincipals(statement.principals?.names ?? [])
        let actions = addPatterns(statement.actions.values) { Bytes.lowercasedASCII($0) }
        let resourceStart = tables.patterns.count
        for resource in statement.resources.values {
            addResource(resource)
        }
        let resources = range(from: resourceStart, to: tables.patterns.count)
        let conditionStart = tables.conditions.count
        for condition in statement.conditions {
            tables.conditions.append(compiled(condition, isDeny: statement.effect == .deny))
        }
        tables.statements.append(
            CompiledStatement(
                isDeny: statement.effect == .deny,
                hasPrincipals: statement.principals != nil,
                notPrincipals: statement.principals?.isNegated ?? false,
                notActions: statement.actions.isNegated,
                notResources: statement.resources.isNegated,
                admitsOnlyOwnServices: statement.admitsOnlyOwnServices,
                principals: principals,
                actions: actions,
                resources: resources,
                conditions: range(from: conditionStart, to: tables.conditions.count)
            )
        )
    }

    private func range(from start: Int, to end: Int) -> TableRange {
        TableRange(start: Int32(start), count: Int32(end - start))
    }

    private mutating func slice(_ bytes: some Collection<UInt8>) -> ByteSlice {
        let slice = ByteSlice(start: Int32(tables.pool.count), count: Int32(bytes.count))
        tables.pool.append(contentsOf: bytes)
        return slice
    }

    private mutating func slice(literalsOf tokens: [GlobToken]) -> ByteSlice {
        let start: Int = tables.pool.count
        for case .byte(let byte) in tokens { tables.pool.append(byte) }
        return ByteSlice(start: Int32(start), count: Int32(tables.pool.count - start))
    }

    private mutating func addPrincipals(_ names: [PolicyStatement.Principals.Name]) -> TableRange {
        let start = tables.principals.count
        for name in names {
            let principal: CompiledPrincipal
            switch name {
            case .everyone: principal = CompiledPrincipal(kind: .everyone, account: 0, text: .empty)
            case .aws(let text):
                if let account = AccountID(text) {
                    principal = CompiledPrincipal(kind: .account, account: account.number, text: .empty)
                } else {
                    let name = text.utf8.dropFirst("arn:".count).drop { $0 != UInt8(ascii: ":") }
                    principal = CompiledPrincipal(kind: .arn, account: 0, text: slice(name))
                }
            case .service(let text): principal = CompiledPrincipal(kind: .service, account: 0, text: slice(text.utf8))
            case .federated(let text) where text.utf8.starts(with: "arn:".utf8):
                let name = text.utf8.dropFirst("arn:".count).drop { $0 != UInt8(ascii: ":") }
                principal = CompiledPrincipal(kind: .federated, account: 0, text: slice(name))
            case .federated, .canonicalUser: principal = CompiledPrincipal(kind: .nobody, account: 0, text: .empty)
            }
            tables.principals.append(principal)
        }
        return range(from: start, to: tables.principals.count)
    }

    private mutating func addPatterns(_ values: [String], _ map: (String) -> [UInt8]) -> TableRange {
        let start = tables.patterns.count
        for value in values {
            addPattern(TextTemplate(map(value), wildcards: true, variables: false))
        }
        return range(from: start, to: tables.patterns.count)
    }

    /// Variables are only recognised after the fifth colon (spec: control §8.6).
    private mutating func addResource(_ text: String) {
        let bytes = Array(text.utf8)
        var colons = 0
        let tail = bytes.firstIndex { byte in
            if byte == UInt8(ascii: ":") { colons += 1 }
            return colons == 5
        }
        guard hasVariables, let tail else {
            return addPattern(TextTemplate(bytes, wildcards: true, variables: false))
        }
        var template = TextTemplate(bytes[..<tail], wildcards: true, variables: false)
        template.append(TextTemplate(bytes[tail...], wildcards: true, variables: true))
        addPattern(template)
    }

    private mutating func addPattern(_ template: TextTemplate) {
        guard let tokens = template.tokens else {
            let index = Int32(tables.templates.count)
            tables.templates.append(template)
            return tables.patterns.append(PatternReference(kind: .template, text: .empty, index: index))
        }
        let reference: PatternReference
        let literals: Int = tokens.firstIndex { $0.literal == nil } ?? tokens.count
        if literals == tokens.count {
            reference = PatternReference(kind: .exact, text: slice(literalsOf: tokens), index: 0)
        } else if literals == tokens.count - 1, tokens.last == .anyRun {
            reference = PatternReference(
                kind: literals == 0 ? .anything : .prefix,
                text: slice(literalsOf: tokens),
                index: 0
            )
        } else {
            reference = PatternReference(kind: .program, text: .empty, index: Int32(tables.programs.count))
            tables.programs.append(GlobProgram(tokens))
        }
        tables.patterns.append(reference)
    }

    private mutating func compiled(_ condition: PolicyStatement.Condition, isDeny: Bool) -> CompiledCondition {
        let key = ConditionKey(condition.key)
        var compiled = CompiledCondition(
            comparison: condition.comparison.comparison,
            quantifier: condition.comparison.quantifier,
            isNegated: condition.comparison.isNegated,
            ifExists: condition.comparison.ifExists,
            keyCode: key.code,
            keyName: slice(key.custom),
            takesTrue: false,
            takesFalse: false,
            needsUniqueID: key.known == .userID
                && condition.values.contains(where: UnknownConditionKeys.dependsOnUniqueID),
            values: .empty,
            failsClosed: condition.comparison.failsClosed(isDeny: isDeny)
        )
        compiled.limitsEvents = isOfResource && key.limitsEvents
        var deferred: [TextTemplate] = []
        for value in condition.values {
            switch ConditionValue(value, for: compiled.comparison, variables: hasVariables) {
            case nil: compiled.hasUnreadableValue = true
            case .text(let template)?: addText(template, to: &compiled)
            case .arn(let parts)?: for part in parts { addText(part, to: &compiled) }
            case .deferred(let template)?: deferred.append(template)
            case .truth(let truth)?: if truth { compiled.takesTrue = true } else { compiled.takesFalse = true }
            case .number(let number)?:
                if compiled.values.count == 0 { compiled.values.start = Int32(tables.numbers.count) }
                tables.numbers.append(number)
                compiled.values.count += 1
            case .addresses(let block)?:
                if compiled.values.count == 0 { compiled.values.start = Int32(tables.addresses.count) }
                tables.addresses.append(block)
                compiled.values.count += 1
            }
        }
        for template in deferred { addText(template, to: &compiled) }
        compiled.deferredCount = Int32(deferred.count)
        return compiled
    }

    private mutating func addText(_ template: TextTemplate, to condition: inout CompiledCondition) {
        if condition.values.count == 0 { condition.values.start = Int32(tables.patterns.count) }
        addPattern(template)
        condition.values.count += 1
    }
}

/// Splits ARNs and patterns of ARNs at their first five colons.
enum PolicyARN {
    /// The six parts; nil if there are fewer. Colons within a policy variable do not separate parts.
    static func parts(of bytes: [UInt8], variables: Bool) -> [ArraySlice<UInt8>]? {
        let lastBrace = variables ? bytes.lastIndex(of: UInt8(ascii: "}")) ?? 0 : 0
        var parts: [ArraySlice<UInt8>] = []
        parts.reserveCapacity(6)
        var start = 0
        var position = 0
        while position < bytes.count, parts.count < 5 {
            if position < lastBrace, let end = TextTemplate.variableEnd(bytes, position) {
                position = end + 1
                continue
            }
            if bytes[position] == UInt8(ascii: ":") {
                parts.append(bytes[start..<position])
                start = position + 1
            }
            position += 1
        }
        guard parts.count == 5 else { return nil }
        parts.append(bytes[start...])
        return parts
    }
}
