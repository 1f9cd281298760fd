/// Condition keys that a request may have, but whose values the deciding cell cannot know. Unlike an absent key, such a key
/// satisfies every condition of a `Deny`, and none of an `Allow`.
package struct UnknownConditionKeys: OptionSet, Sendable {
    package let rawValue: UInt16

    package init(rawValue: UInt16) { self.rawValue = rawValue }

    /// Outside this module, `[]` would take an allocation.
    package static let none: Self = Self(rawValue: 0)
    package static let sourceAddress: Self = Self(rawValue: 1)
    package static let clientHeaders: Self = Self(rawValue: 2)
    package static let session: Self = Self(rawValue: 4)
    package static let principalTags: Self = Self(rawValue: 8)
    package static let resourceTags: Self = Self(rawValue: 16)
    package static let organizationID: Self = Self(rawValue: 32)
    package static let organizationPaths: Self = Self(rawValue: 64)
    package static let sourceOrganization: Self = Self(rawValue: 128)
    /// `aws:userid` has the name of the user or role where its own cell may have a unique ID.
    package static let uniqueID: Self = Self(rawValue: 256)
    /// The source and the detail type of events that are yet to come.
    package static let eventKind: Self = Self(rawValue: 512)
    /// `busbar:Member`, in a question about all fields of an event.
    static let field: Self = Self(rawValue: 1_024)
    package static let resourceOrganizationID: Self = Self(rawValue: 2_048)
    package static let resourceOrganizationPaths: Self = Self(rawValue: 4_096)
    /// `kms:ResourceAliases`.
    package static let keyAliases: Self = Self(rawValue: 8_192)
    /// The same keys as ``eventKind`` with the opposite effect, to ask whether any event could be allowed.
    package static let favourableEventKind: Self = Self(rawValue: 16_384)

    /// Whether a value in a condition on `aws:userid` can tell unique IDs apart. A name and `*:SESSION` cannot.
    static func dependsOnUniqueID(_ value: String) -> Bool {
        let id = value.prefix { $0 != ":" }.uppercased()
        if id.contains(where: "*?$".contains) { return id != "*" }
        return id.utf8.count == 21 && (id.hasPrefix("AIDA") || id.hasPrefix("AROA"))
    }

    fileprivate func covers(_ known: KnownConditionKey?, name: ArraySlice<UInt8>) -> Bool {
        switch known {
        case .source?, .detailType?: contains(.eventKind)
        case .sourceIP?: contains(.sourceAddress)
        case .userAgent?, .referer?: contains(.clientHeaders)
        case .sourceIdentity?, .tokenIssueTime?, .federatedProvider?: contains(.session)
        case .principalOrganizationID?: contains(.organizationID)
        case .principalOrganizationPaths?: contains(.organizationPaths)
        case .resourceOrganizationID?: contains(.resourceOrganizationID)
        case .resourceOrganizationPaths?: contains(.resourceOrganizationPaths)
        case .sourceOrganizationID?: contains(.sourceOrganization)
        case nil where name.starts(with: "aws:principaltag/".utf8): contains(.principalTags)
        case nil where name.starts(with: "aws:resourcetag/".utf8): contains(.resourceTags)
        case nil where name.elementsEqual("kms:resourcealiases".utf8): contains(.keyAliases)
        case nil: contains(.field) && name == ConditionKey.field.custom[...]
        default: false
        }
    }
}

extension PolicyTables {
    /// Whether a condition tests the kind of an event in a question about the most favourable one.
    func isFavourable(_ condition: CompiledCondition, _ request: AuthorizationRequest) -> Bool {
        guard request.unknownKeys.contains(.favourableEventKind) else { return false }
        let known: KnownConditionKey? = KnownConditionKey(rawValue: condition.keyCode)
        return known == .source || known == .detailType
    }

    /// Whether the key of a condition, or a variable in its values, is unknown.
    func isUndecidable(_ condition: CompiledCondition, hasValue: Bool, isDeny: Bool, _ request: AuthorizationRequest)
        -> Bool
    {
        let known = KnownConditionKey(rawValue: condition.keyCode)
        if !hasValue, request.unknownKeys.covers(known, name: pool[condition.keyName.range]) { return true }
        if condition.needsUniqueID, request.unknownKeys.contains(.uniqueID) { return true }
        // The proven paths can satisfy an Allow, but one of the others might satisfy a Deny.
        if isDeny, known == .principalOrganizationPaths, request.unknownKeys.contains(.organizationPaths) {
            return true
        }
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
    /// Whether the value of a variable is unknown. With several values it is, or a second one would switch a Deny off.
    func isUnknown(_ key: ConditionKey) -> Bool {
        if key.known == .userID { return unknownKeys.contains(.uniqueID) }
        let count = values(of: key).count
        return count > 1 || count == 0 && unknownKeys.covers(key.known, name: key.custom[...])
    }
}
