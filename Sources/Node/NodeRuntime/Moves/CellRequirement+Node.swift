import AccessPolicy
import AccountMigration
import EventModel
import Functions
import HTTPTargets
import IAM
import NodeSettings
import Partners
import Router
import Sessions
import WebhookSources

extension CellRequirement {
    /// What the services of a node need of a cell. Settings that a reload changes are read from the router.
    static func all(_ configuration: NodeConfiguration, _ router: EventRouter) -> [CellRequirement] {
        let isStrict = configuration.strictCompatibility
        let functions = configuration.functions.map(\.function)
        return outboundCalls(configuration.endpoints, router) + [
            .encryption(router), .regions(configuration.regions, router),
            CellRequirement(prerequisitesOf: router.partners),
            CellRequirement(prerequisitesOf: router.webhookSources.grants),
            CellRequirement("strictCompatibility", needs: { _ in isStrict ? [] : ["off"] }) { _, _ in
                isStrict ? "it has `strictCompatibility`, which turns off extensions" : nil
            },
            CellRequirement("functions", needs: { id in functions.filter { $0.account == id }.map(\.arn) }) { _, arn in
                functions.contains { $0.arn == arn } ? nil : "`functions` lacks \(arn)"
            },
            CellRequirement("issuers") { [unowned router] (account: AccountID) -> [String] in
                router.webIdentities.issuers.map(\.url).filter {
                    router.iam.identityProvider(issuer: $0, of: account) != nil
                }
            } gap: { [unowned router] _, url in
                router.webIdentities.issuers.contains { $0.url == url } ? nil : "`issuers` lacks \(url)"
            },
        ]
    }

    private static func outboundCalls(_ settings: NodeConfiguration.Endpoints, _ router: EventRouter)
        -> [CellRequirement]
    {
        let (allowed, hasAuthorities) = (settings.allowedNetworks, settings.authorities != nil)
        return [
            CellRequirement("endpoints.allowedNetworks") { [unowned router] (account: AccountID) -> [String] in
                router.endpoints.networks(usedBy: account, among: allowed).map(\.networkText)
            } gap: { _, text in
                if let network = AddressGuard.network(text), allowed.contains(where: { $0.contains(network) }) {
                    return nil
                }
                return "`endpoints.allowedNetworks` lacks \(text)"
            },
            CellRequirement("endpoints.authorities") { [unowned router] (account: AccountID) -> [String] in
                hasAuthorities && router.endpoints.usesTLS(account) ? ["own"] : []
            } gap: { _, _ in
                hasAuthorities ? nil : "it has no `endpoints.authorities`"
            },
            CellRequirement("services") { [unowned router] (account: AccountID) -> [String] in
                router.services.grants(of: account)
            } gap: { [unowned router] account, grant in
                router.services.has(grant, for: account) ? nil : "`services` does not let the account use \(grant)"
            },
        ]
    }
}
