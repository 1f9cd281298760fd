import Authorization
import EventModel
import Router
import SansIO
import ServiceKit

extension IAMStore: PrincipalStore {
    package func principal(_ kind: PrincipalDeclaration.Kind, named name: String, in account: AccountID)
        -> StoredPrincipal?
    {
        guard isHosted(account), let identity = identity(.init(kind), named: name, in: account),
            identity.declaration == nil
        else { return nil }
        let groups = identity.groups.sorted().compactMap { self.identity(id: $0, in: account) }
        let policies = ([identity] + groups).flatMap { policyTexts(of: $0, in: account) }
        var declaration = PrincipalDeclaration(kind: kind, name: identity.name, path: identity.path)
        declaration.tags = identity.tags
        declaration.policies = policies.compactMap(\.text)
        declaration.permissionsBoundary = identity.boundary.flatMap { managedPolicy($0, in: account) }
        declaration.trustPolicy = identity.trust?.text
        var principal = StoredPrincipal(declaration, id: identity.id)
        principal.maximumSessionSeconds = identity.maximumSessionSeconds
        principal.formerNames = identity.formerNames.sorted()
        principal.policyNames = policies.map(\.name)
        principal.isIncomplete =
            groups.count < identity.groups.count || declaration.policies.count < policies.count
            || (identity.boundary != nil && declaration.permissionsBoundary == nil)
        return principal
    }

    /// The inline and attached policies of one identity. The text of a missing policy is nil.
    package func policyTexts(of identity: IAMIdentity, in account: AccountID) -> [(name: String, text: String?)] {
        let prefix = "\(identity.kind.rawValue)_\(identity.name)_"
        return identity.inlinePolicies.keys.sorted().map { (prefix + $0, identity.inlinePolicies[$0]) }
            + identity.attachedPolicies.sorted().map { (ManagedPolicy.name(in: $0), managedPolicy($0, in: account)) }
    }

    package func managedPolicy(_ arn: String, in account: AccountID) -> String? { policy(arn, in: account)?.text }

    package func identityProvider(issuer: String, of account: AccountID) -> IdentityProvider? {
        guard isHosted(account),
            let provider = OIDCProvider.location(ofIssuer: issuer).flatMap({ provider(at: $0, in: account) })
        else { return nil }
        return IdentityProvider(
            arn: provider.arn(in: account),
            issuer: issuer,
            clientIDs: provider.clientIDs,
            thumbprints: provider.thumbprints
        )
    }

    package func acceptsPlaceholder(_ arn: String, in account: AccountID) -> Bool {
        placeholders.accepts(arn, in: account)
    }

    package func tags(ofEntity arn: ARN) -> [Tag] {
        guard arn.service == "iam", let account = AccountID(arn.account) else { return [] }
        if let name = PrincipalName(arn.description) {
            return identity(.init(name.kind), named: name.name, in: account).flatMap {
                $0.arn(in: account) == name.arn ? $0.tags : nil
            } ?? []
        }
        let prefix = "oidc-provider/"
        guard arn.resource.hasPrefix(prefix) else { return policy(arn.description, in: account)?.tags ?? [] }
        return provider(at: String(arn.resource.dropFirst(prefix.count)), in: account)?.tags ?? []
    }

    package func directoryChanged() {
        keyGeneration += 1
        for account in router.catalog.state.accounts.sorted() { history.reviewDeclarations(of: account) }
        let affected = indexes.keys.filter { account in
            PrincipalDeclaration.Kind.allCases.contains { !directory.principals($0, of: account).isEmpty }
        }
        router.clock.inPieces(affected.sorted()[...], for: .node, of: 1) { [weak self] account in
            self?.identities.accountChanged(account)
        } then: {
        }
    }
}
