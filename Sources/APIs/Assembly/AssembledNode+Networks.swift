import AccountMigration
import Authorization
import Brokers
import EventModel
import HTTPTargets
import IAM
import Router
import SansIO
import ServiceKit
import Sessions

extension NetworkAccess {
    convenience init(_ settings: AssemblySettings, _ router: EventRouter) {
        self.init(shared: settings.allowedNetworks) { [unowned router] in
            router.catalog.state.accounts
        } organization: { [unowned router] in
            router.decider.organization(of: $0)
        }
    }

    /// What moves must check for the servers that accounts choose. It also keeps accounts with rules from earlier releases.
    func joinMoves(
        of router: EventRouter,
        _ endpoints: Endpoints,
        _ brokers: BrokerLinks,
        _ iam: IAMStore,
        _ webIdentities: WebIdentityVerifier
    ) -> [CellRequirement] {
        let needs: NetworkNeeds = NetworkNeeds(access: self) { (account: AccountID) -> [ChosenServer] in
            let configured: [String] = webIdentities.issuers.compactMap {
                iam.identityProvider(issuer: $0.url, of: account)?.arn
            }
            let providers: [ChosenServer] = iam.providers(of: account)
                .filter { !configured.contains($0.arn(in: account)) }
                .compactMap { HTTPClientRequest(method: "GET", url: "https://\($0.location)") }.map { ChosenServer($0) }
            return endpoints.servers(of: account) + brokers.chosenServers(of: account) + providers
        }
        return [.brokers(brokers)] + needs.requirements
    }
}
