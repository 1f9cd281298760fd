import EventModel

/// How closely a statement's principal names the caller. This decides what an `Allow` needs in addition (spec: control
/// §8.8).
enum PrincipalMatch: UInt8, Comparable, Sendable {
    /// Not at all.
    case none
    /// By its account, which delegates to the account's identity policies.
    case account
    /// By its role.
    case role
    /// By its own ARN, or as everyone.
    case direct

    static func < (left: PrincipalMatch, right: PrincipalMatch) -> Bool { left.rawValue < right.rawValue }
}

extension PolicyTables {
    func principalMatch(_ statement: CompiledStatement, _ principal: Principal.Storage) -> PrincipalMatch {
        guard statement.hasPrincipals else { return .direct }
        if statement.isDeny != statement.notPrincipals, namesFormerly(statement, principal) {
            return statement.isDeny ? .direct : .none
        }
        if principal.kind == .federated, !statement.isDeny {
            // A provider may issue tokens to anybody, so no wildcard admits them.
            let isNamed = principals[statement.principals.range].contains {
                $0.kind == .federated && match($0, principal) == .direct
            }
            return isNamed && !statement.notPrincipals ? .direct : .none
        }
        guard statement.notPrincipals else {
            var best = PrincipalMatch.none
            for index in statement.principals.range {
                best = max(best, match(principals[index], principal))
            }
            return best
        }
        return isExempt(statement, principal) ? .none : .direct
    }

    private func match(_ named: CompiledPrincipal, _ principal: Principal.Storage) -> PrincipalMatch {
        switch named.kind {
        case .everyone: return .direct
        case .account: return named.account == principal.account?.number ? .account : .none
        case .arn:
            guard principal.account != nil else { return .none }
            let name = pool.span.extracting(named.text.range)
            if matches(name, principal.rootARN, principal) { return .account }
            if principal.kind != .service, matches(name, principal.arn, principal) { return .direct }
            guard principal.kind == .roleSession else { return .none }
            return matches(name, principal.roleARN, principal) ? .role : .none
        case .service:
            guard principal.kind == .service else { return .none }
            return Bytes.equal(pool.span.extracting(named.text.range), principal.arn.utf8.span) ? .direct : .none
        case .federated:
            guard principal.kind == .federated else { return .none }
            return matches(pool.span.extracting(named.text.range), principal.arn, principal) ? .direct : .none
        case .nobody: return .none
        }
    }

    /// Whether a statement names a user by a name that it had earlier, with any path.
    private func namesFormerly(_ statement: CompiledStatement, _ principal: Principal.Storage) -> Bool {
        guard !principal.attributes.formerNames.isEmpty, let account = principal.account else { return false }
        let users = ":iam::\(account):user/".utf8
        return principals[statement.principals.range].contains { named in
            let arn = pool[named.text.range]
            guard named.kind == .arn, arn.starts(with: users), let slash = arn.lastIndex(of: UInt8(ascii: "/")) else {
                return false
            }
            return principal.attributes.formerNames.contains { $0.utf8.elementsEqual(arn[(slash + 1)...]) }
        }
    }

    /// Compares the ARNs behind their partitions, because an account is the same one in every partition.
    private func matches(_ name: Span<UInt8>, _ arn: String, _ principal: Principal.Storage) -> Bool {
        let bytes = arn.utf8.span
        return Bytes.equal(name, bytes.extracting(principal.partitionEnd..<bytes.count))
    }

    /// Whether `NotPrincipal` excludes the caller from the statement.
    ///
    /// A `Deny` excludes the caller only if the list contains all of its names: its own, its role's and its account's. An
    /// `Allow` excludes the caller if the list contains any of them. Both rules refuse in case of doubt.
    private func isExempt(_ statement: CompiledStatement, _ principal: Principal.Storage) -> Bool {
        var byItself = false
        var byRole = false
        var byAccount = false
        for index in statement.principals.range {
            switch match(principals[index], principal) {
            case .none: break
            case .account: byAccount = true
            case .role: byRole = true
            case .direct:
                if principals[index].kind == .everyone { return true }
                byItself = true
            }
        }
        guard statement.isDeny else { return byItself || byRole || byAccount }
        switch principal.kind {
        case .service: return byItself || byAccount
        case .federated: return byItself
        case .root: return byAccount
        case .user: return byItself && byAccount
        case .roleSession: return byItself && byRole && byAccount
        }
    }

    func actionMatches(_ statement: CompiledStatement, _ request: AuthorizationRequest) -> Bool {
        anyPattern(statement.actions, request.action.lowered.span, request) != statement.notActions
    }

    func resourceMatches(_ statement: CompiledStatement, _ request: AuthorizationRequest) -> Bool {
        if anyPattern(statement.resources, request.resource.utf8.span, request) { return !statement.notResources }
        guard statement.isDeny != statement.notResources else { return statement.notResources }
        if !templates.isEmpty, hasUnknownVariable(statement.resources, request) { return statement.isDeny }
        for alias in request.resourceAliases {
            for index in statement.resources.range where patternMatches(index, alias.utf8.span, request) {
                if !isPartitionGuardrail(index, matching: alias, request) { return statement.isDeny }
            }
        }
        return statement.notResources
    }

    /// Whether a pattern matches a role's name in another partition only because it matches everything there, as `arn:aws-cn:*` does.
    private func isPartitionGuardrail(_ index: Int, matching alias: String, _ request: AuthorizationRequest) -> Bool {
        let parts = alias.split(separator: ":", maxSplits: 3)
        guard parts.count == 4, parts[1] != "aws", parts[2] == "iam" else { return false }
        let anything = "arn:\(parts[1]):service:region:account:resource"
        return patternMatches(index, anything.utf8.span, request)
    }

    private func anyPattern(_ range: TableRange, _ text: Span<UInt8>, _ request: AuthorizationRequest) -> Bool {
        for index in range.range where patternMatches(index, text, request) {
            return true
        }
        return false
    }

    func patternMatches(_ index: Int, _ text: Span<UInt8>, _ request: AuthorizationRequest) -> Bool {
        let pattern = patterns[index]
        switch pattern.kind {
        case .anything: return true
        case .exact: return Bytes.equal(text, pool.span.extracting(pattern.text.range))
        case .prefix: return Bytes.hasPrefix(text, pool.span.extracting(pattern.text.range))
        case .program: return programs[Int(pattern.index)].matches(text)
        case .template:
            guard let tokens = templates[Int(pattern.index)].tokens(for: request) else { return false }
            return GlobProgram(tokens).matches(text)
        }
    }
}
