/// Condition keys that a request may have, but whose values the deciding cell cannot know. Unlike an absent key, such a key
/// satisfies every condition of a `Deny`, and none of an `Allow`.
package struct UnknownConditionKeys: OptionSet, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    package static let sourceAddress: Self = Self(rawValue: 1)
    package static let clientHeaders: Self = Self(rawValue: 2)
    package static let session: Self = Self(rawValue: 4)
    package static let principalTags: Self = Self(rawValue: 8)
    package static let resourceTags: Self = Self(rawValue: 16)

    fileprivate func covers(_ known: KnownConditionKey?, name: ArraySlice<UInt8>) -> Bool {
        switch known {
        case .sourceIP?: contains(.sourceAddress)
        case .userAgent?, .referer?: contains(.clientHeaders)
        case .sourceIdentity?, .tokenIssueTime?, .federatedProvider?: contains(.session)
        case nil where name.starts(with: "aws:principaltag/".utf8): contains(.principalTags)
        case nil where name.starts(with: "aws:resourcetag/".utf8): contains(.resourceTags)
        default: false
        }
    }
}

extension PolicyTables {
    /// Whether the key of a condition, or a variable in its values, is unknown. A key that has a value is known.
    func isUndecidable(_ condition: CompiledCondition, hasValue: Bool, isDeny: Bool, _ request: AuthorizationRequest)
        -> Bool
    {
        let known = KnownConditionKey(rawValue: condition.keyCode)
        if !hasValue, request.unknownKeys.covers(known, name: pool[condition.keyName.range]) { return true }
        switch condition.comparison {
        case .stringEquals, .stringLike, .stringEqualsIgnoreCase, .arnEquals, .arnLike, .bool:
            return isDeny != condition.isNegated && hasUnknownVariable(condition.values, request)
        default: return false
        }
    }

    /// Such a variable matches nothing, which is safe only where a match grants.
    func hasUnknownVariable(_ rows: TableRange, _ request: AuthorizationRequest) -> Bool {
        patterns[rows.range].contains { pattern in
            pattern.kind == .template && templates[Int(pattern.index)].variables.contains(where: request.isUnknown)
        }
    }
}

extension AuthorizationRequest {
    func isUnknown(_ key: ConditionKey) -> Bool {
        unknownKeys.covers(key.known, name: key.custom[...]) && values(of: key).isEmpty
    }
}
