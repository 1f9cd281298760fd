import SansIO

extension PolicyTables {
    func conditionsHold(_ statement: CompiledStatement, _ request: AuthorizationRequest) -> Bool {
        for index in statement.conditions.range where !conditionHolds(index, request, isDeny: statement.isDeny) {
            return false
        }
        return true
    }

    /// Spec: control §8.5.
    func conditionHolds(_ index: Int, _ request: AuthorizationRequest, isDeny: Bool) -> Bool {
        let condition = conditions[index]
        if condition.limitsEvents, EventLimit.isSpared(request) { return false }
        if isClosed(condition, request) { return isDeny }
        if isFavourable(condition, request) { return !isDeny }
        let tally = tally(condition, request)
        if !request.unknownKeys.isEmpty || !templates.isEmpty,
            isUndecidable(condition, hasValue: tally.total > 0, isDeny: isDeny, request)
        {
            return isDeny
        }
        if condition.comparison == .null {
            return tally.total == 0 ? condition.takesTrue : condition.takesFalse
        }
        if isDeny != condition.isNegated, matchesAlias(condition, request, tally) { return isDeny }
        let holding = condition.isNegated ? tally.total - tally.matching : tally.matching
        switch condition.quantifier {
        case .forAllValues: return holding == tally.total
        case .forAnyValue: return tally.total == 0 ? condition.ifExists : holding > 0
        case .none:
            switch tally.total {
            case 0: return condition.ifExists || condition.isNegated
            case 1: return holding == 1
            // Several values never equal a single one, but no further value may hide one that restricts access.
            default: return isDeny != condition.isNegated && tally.matching > 0 ? isDeny : condition.isNegated
            }
        }
    }

    /// Whether an unreadable value decides a condition against the caller. A variable without a value is absent, not unreadable.
    func isClosed(_ condition: CompiledCondition, _ request: AuthorizationRequest) -> Bool {
        guard condition.failsClosed else { return false }
        if condition.hasUnreadableValue { return true }
        guard condition.deferredCount > 0 else { return false }
        return condition.deferredRows.contains { row in
            guard let tokens = templates[Int(patterns[row].index)].tokens(for: request) else { return false }
            return condition.comparison == .bool ? Self.truth(tokens) == nil : Self.arnParts(tokens) == nil
        }
    }

    private static func truth(_ tokens: [GlobToken]) -> Bool? {
        let text = ConditionValue.trimmed(String(decoding: GlobToken.literal(tokens) ?? [], as: UTF8.self))
        return Bytes.bool(text.span)
    }

    private static func arnParts(_ tokens: [GlobToken]) -> [ArraySlice<GlobToken>]? {
        let parts = tokens.split(separator: .byte(UInt8(ascii: ":")), maxSplits: 5, omittingEmptySubsequences: false)
        return parts.count == 6 ? parts : nil
    }

    /// Whether a condition, before negation, matches under another name: by ``AuthorizationRequest/contextAliases``, or by one of
    /// several resource tags whose keys differ only in case, which would otherwise hide each other.
    private func matchesAlias(
        _ condition: CompiledCondition,
        _ request: AuthorizationRequest,
        _ own: (total: Int, matching: Int)
    ) -> Bool {
        if own.total > 1, own.matching > 0, condition.keyCode == 0,
            pool[condition.keyName.range].starts(with: "aws:resourcetag/".utf8)
        {
            return true
        }
        guard let aliases = request.contextAliases else { return false }
        let (total, matching) = tally(condition, aliases, request)
        let needsAll = condition.quantifier == (condition.isNegated ? .forAnyValue : .forAllValues)
        return matching > 0 && (!needsAll || matching == total)
    }

    /// The number of values of the key, and the number of them that match a value of the condition, before negation.
    private func tally(_ condition: CompiledCondition, _ request: AuthorizationRequest) -> (total: Int, matching: Int) {
        let own = tally(condition, request.principal.storage.context, request)
        return own.total > 0 ? own : tally(condition, request.context, request)
    }

    private func tally(
        _ condition: CompiledCondition,
        _ context: borrowing RequestContext,
        _ request: AuthorizationRequest
    ) -> (total: Int, matching: Int) {
        guard context.mask & (1 << UInt64(condition.keyCode)) != 0 else { return (0, 0) }
        var total = 0
        var matching = 0
        for index in context.entries.indices {
            let entry = context.entries[index]
            guard entry.code == condition.keyCode else { continue }
            if entry.code == 0 {
                let name = context.pool.span.extracting(entry.name.range)
                guard Bytes.equal(name, pool.span.extracting(condition.keyName.range)) else { continue }
            }
            total += 1
            if matches(condition, context.pool.span.extracting(entry.value.range), request) { matching += 1 }
        }
        return (total, matching)
    }

    private func matches(_ condition: CompiledCondition, _ value: Span<UInt8>, _ request: AuthorizationRequest) -> Bool
    {
        switch condition.comparison {
        case .stringEquals, .stringLike: return matchesText(condition.values, value, request)
        case .stringEqualsIgnoreCase: return matchesIgnoringCase(condition.values, value, request)
        case .arnEquals, .arnLike: return matchesARN(condition, value, request)
        case .binaryEquals:
            guard let bytes = Base64.decode(value, allowsStrayBits: true) else { return false }
            return matchesText(condition.values, bytes.span, request)
        case .bool: return matchesBool(condition, value, request)
        case .ipAddress:
            guard let address = AddressRange(value) else { return false }
            for index in condition.values.range where addresses[index].contains(address) {
                return true
            }
            return false
        case .numericEquals, .numericLessThan, .numericLessThanEquals, .numericGreaterThan, .numericGreaterThanEquals:
            return matchesNumber(condition, FixedDecimal.parse(value))
        case .dateEquals, .dateLessThan, .dateLessThanEquals, .dateGreaterThan, .dateGreaterThanEquals:
            return matchesNumber(condition, PolicyDate.parse(value))
        case .null: return false
        }
    }

    private func matchesText(_ values: TableRange, _ value: Span<UInt8>, _ request: AuthorizationRequest) -> Bool {
        for index in values.range where patternMatches(index, value, request) {
            return true
        }
        return false
    }

    private func matchesIgnoringCase(
        _ values: TableRange,
        _ value: Span<UInt8>,
        _ request: AuthorizationRequest
    ) -> Bool {
        for index in values.range {
            let pattern = patterns[index]
            if pattern.kind == .template {
                guard let text = resolved(pattern, request) else { continue }
                if Bytes.equalIgnoringCase(value, lowered: Bytes.lowercased(text.span).span) { return true }
            } else if Bytes.equalIgnoringCase(value, lowered: pool.span.extracting(pattern.text.range)) {
                return true
            }
        }
        return false
    }

    private func matchesBool(
        _ condition: CompiledCondition,
        _ value: Span<UInt8>,
        _ request: AuthorizationRequest
    ) -> Bool {
        guard let truth = Bytes.bool(value) else { return false }
        if truth ? condition.takesTrue : condition.takesFalse { return true }
        for index in condition.values.range {
            if templates[Int(patterns[index].index)].tokens(for: request).flatMap(Self.truth) == truth { return true }
        }
        return false
    }

    private func resolved(_ pattern: PatternReference, _ request: AuthorizationRequest) -> [UInt8]? {
        guard let tokens = templates[Int(pattern.index)].tokens(for: request) else { return nil }
        return GlobToken.literal(tokens)
    }

    /// Compares part by part, so that a wildcard never matches one of the first five colons.
    private func matchesARN(_ condition: CompiledCondition, _ value: Span<UInt8>, _ request: AuthorizationRequest)
        -> Bool
    {
        var ends: (Int, Int, Int, Int, Int) = (0, 0, 0, 0, 0)
        var colons = 0
        for index in 0..<value.count where value[index] == UInt8(ascii: ":") && colons < 5 {
            switch colons {
            case 0: ends.0 = index
            case 1: ends.1 = index
            case 2: ends.2 = index
            case 3: ends.3 = index
            default: ends.4 = index
            }
            colons += 1
        }
        guard colons == 5 else { return false }
        for row in stride(from: condition.values.range.lowerBound, to: condition.deferredRows.lowerBound, by: 6) {
            if patternMatches(row + 5, value.extracting(ends.4 + 1..<value.count), request),
                patternMatches(row + 4, value.extracting(ends.3 + 1..<ends.4), request),
                patternMatches(row + 3, value.extracting(ends.2 + 1..<ends.3), request),
                patternMatches(row + 2, value.extracting(ends.1 + 1..<ends.2), request),
                patternMatches(row + 1, value.extracting(ends.0 + 1..<ends.1), request),
                patternMatches(row, value.extracting(0..<ends.0), request)
            {
                return true
            }
        }
        for row in condition.deferredRows {
            guard let parts = templates[Int(patterns[row].index)].tokens(for: request).flatMap(Self.arnParts) else {
                continue
            }
            let bounds = [-1, ends.0, ends.1, ends.2, ends.3, ends.4, value.count]
            var matching = 0
            for part in 0..<6
            where GlobProgram(Array(parts[part])).matches(value.extracting(bounds[part] + 1..<bounds[part + 1])) {
                matching += 1
            }
            if matching == 6 { return true }
        }
        return false
    }

    private func matchesNumber(_ condition: CompiledCondition, _ number: Int128?) -> Bool {
        guard let number else { return false }
        for index in condition.values.range {
            let listed = numbers[index]
            let holds: Bool
            switch condition.comparison {
            case .numericLessThan, .dateLessThan: holds = number < listed
            case .numericLessThanEquals, .dateLessThanEquals: holds = number <= listed
            case .numericGreaterThan, .dateGreaterThan: holds = number > listed
            case .numericGreaterThanEquals, .dateGreaterThanEquals: holds = number >= listed
            default: holds = number == listed
            }
            if holds { return true }
        }
        return false
    }
}
