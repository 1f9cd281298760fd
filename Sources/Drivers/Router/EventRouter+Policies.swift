import AccessPolicy
import Authorization
import EventModel
import SansIO

/// A statement in the form of PutPermission's members (spec: control §7.1).
public struct PermissionStatement: Sendable, Equatable {
    /// `StatementId`
    public var sid: String
    /// `Principal`: an account's number or `*`.
    public var principal: String
    /// The organization that `*` is limited to, or nil.
    public var organization: String?

    /// Creates a statement.
    public init(sid: String, principal: String, organization: String? = nil) {
        self.sid = sid
        self.principal = principal
        self.organization = organization
    }
}

/// Policies of buses (spec: control §7.1, §7.2).
extension EventRouter {
    /// Sets the whole policy of a bus; the text is kept byte for byte.
    public func putPolicy(
        _ text: String,
        on address: BusAddress,
        completion: @escaping (Result<Bus, CatalogError>) -> Void
    ) {
        let told = { [self] (result: Result<Bus, CatalogError>) in
            if case .success = result { reportDoubts(aboutPolicy: text, on: address) }
            completion(result)
        }
        let checked: Result<String, CatalogError> = Result { () throws(CatalogError) in
            try policy(text, for: address).text
        }
        changePolicy(of: address, completion: told) { (_) throws(CatalogError) in try checked.get() }
    }

    /// Sets or removes the whole policy if its text is the expected one, which is empty for none. Completes with whether it was.
    package func replacePolicy(
        of address: BusAddress,
        expecting expected: String,
        with policy: PolicyDocument?,
        completion: @escaping (Result<Bool, CatalogError>) -> Void
    ) {
        var isExpected: Bool = true
        let finish: (Result<Bus, CatalogError>) -> Void = { [self] result in
            if case .success = result, let policy { reportDoubts(aboutPolicy: policy.text, on: address) }
            completion(isExpected ? result.map { _ in true } : .success(false))
        }
        changePolicy(of: address, completion: finish) { (present) throws(CatalogError) in
            isExpected = (present ?? "").utf8.elementsEqual(expected.utf8)
            guard isExpected else { throw .invalid("The policy is not the expected one.") }
            return policy?.text
        }
    }

    /// Checks the text of a whole policy.
    package func policy(_ text: String, for address: BusAddress) throws(CatalogError) -> PolicyDocument {
        context.work(about: address.account).charge(PolicyWeight(text).steps)
        let document: PolicyDocument
        do throws(PolicyError) {
            document = try PolicyDocument(parsing: text)
        } catch {
            throw .invalid(Self.fault(error))
        }
        // Before the resources, whose check takes the product of their length and that of the ARN.
        guard document.text.utf16.count <= context.settings.quotas.busPolicyCharacters else { throw .policyTooLong }
        guard let arn = ARN(address.arn) else { return document }
        if let foreign = document.foreignResource(bus: arn) {
            let resource = ARN(foreign)?.resource ?? foreign
            throw .invalid("The relative-id \"\(resource)\" is invalid for ARN \"\(foreign)\".")
        }
        return document
    }

    /// Logs the warnings about a policy that a bus has got.
    package func reportDoubts(aboutPolicy text: String, on address: BusAddress) {
        for warning in decider.warnings(aboutPolicy: text) {
            context.notice(.doubtfulPolicy(resource: address.arn, warning: warning))
        }
    }

    /// Adds a statement to a bus's policy, or replaces the one with the same id.
    public func putStatement(
        _ statement: PermissionStatement,
        on address: BusAddress,
        completion: @escaping (Result<Bus, CatalogError>) -> Void
    ) {
        changePolicy(of: address, completion: completion) { (present) throws(CatalogError) in
            guard let arn = ARN(address.arn) else { return present }
            let permission = BusPermission(
                statementID: statement.sid,
                grantee: AccountID(statement.principal).map(BusPermission.Grantee.account) ?? .everyone,
                organizationID: statement.organization
            )
            do throws(PolicyError) {
                let existing = try Self.document(present)
                return try PolicyDocument.adding(permission, on: arn, to: existing).text
            } catch {
                throw .invalid(Self.fault(error))
            }
        }
    }

    /// Removes a bus's policy. The bus need not have one.
    public func removePolicy(of address: BusAddress, completion: @escaping (Result<Bus, CatalogError>) -> Void) {
        changePolicy(of: address, usesReserve: true, completion: completion) { _ in nil }
    }

    /// Removes the statement with that id.
    public func removeStatement(
        _ sid: String,
        of address: BusAddress,
        completion: @escaping (Result<Bus, CatalogError>) -> Void
    ) {
        changePolicy(of: address, usesReserve: true, completion: completion) { (present) throws(CatalogError) in
            do throws(PolicyError) {
                switch try Self.document(present)?.removing(sid: sid) {
                case nil, .unknownStatement: break
                case .nothingLeft: return nil
                case .remaining(let document): return document.text
                }
            } catch {
                throw .invalid(Self.fault(error))
            }
            throw .noSuchStatement
        }
    }

    private func changePolicy(
        of address: BusAddress,
        usesReserve: Bool = false,
        completion: @escaping (Result<Bus, CatalogError>) -> Void,
        change: @escaping (String?) throws(CatalogError) -> String?
    ) {
        let limit = context.settings.quotas.busPolicyCharacters
        let now = context.clock.wall
        catalog.updateBus(
            address,
            usesReserve: usesReserve,
            change: { (bus) throws(CatalogError) in
                var bus = bus
                // A restore or a lower quota can leave a policy above the limit. It may then shrink step by step.
                let allowed: Int = max(limit, (bus.policy?.utf16.count ?? 0) - 1)
                bus.policy = try change(bus.policy)
                guard (bus.policy?.utf16.count ?? 0) <= allowed else { throw .policyTooLong }
                bus.modified = now
                return bus
            },
            completion: completion
        )
    }

    private static func document(_ text: String?) throws(PolicyError) -> PolicyDocument? {
        guard let text else { return nil }
        return try PolicyDocument(parsing: text, mode: .stored)
    }

    private static func fault(_ error: PolicyError) -> String {
        if case .notJSON = error.reason { return "This policy contains invalid Json" }
        return "This policy is not valid: \(error)"
    }
}

/// Targets whose policies this cell does not know.
extension EventRouter {
    /// Why this cell's policies do not let a rule have a bus of a remote cell as its target; nil when they do, or for a bus of
    /// this cell. The remote cell asks the policy of the bus for each event.
    public func refusalToTarget(_ bus: BusAddress, request: AccessRequest, work: WorkBudget) -> String? {
        guard context.isRemote(bus.account) else { return nil }
        var request = request
        request.policy = DeliveryAuthorizer.openPolicy
        request.isInRemoteCell = true
        let explanation = decider.explain(request, work: work)
        guard case .denied(let text) = explanation.verdict else { return nil }
        // A statement with conditions about the event may still allow an actual event.
        let misses = explanation.lines.filter { $0.hasPrefix("  ") }.map { $0.drop { $0 == " " } }
        return !misses.isEmpty && misses.allSatisfy { $0.hasPrefix("condition ") } ? nil : text
    }

    /// Whether a target is at an external service, so that no resource policy of this cell applies to it.
    public func isElsewhere(_ arn: String) -> Bool { ARN(arn).flatMap(targets.kinds.entry)?.kind.isExternal ?? false }
}
