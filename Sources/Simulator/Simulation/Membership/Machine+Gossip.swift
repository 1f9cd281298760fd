import Cluster
import EventModel
import Membership
import SansIO

extension Machine {
    /// Creates the membership driver of the machine; nil if the machine has no node certificate.
    func makeMembershipDriver(
        accounts: [AccountID],
        trustDomain: String,
        configuration: MembershipConfiguration,
        crypto: SimulatedCrypto
    ) -> MembershipDriver? {
        guard let identity = nodeIdentity,
            let instance = SWIMInstance(
                identity: identity,
                description: NodeDescription(gossip: endpoint, peer: endpoint, version: "1.0.0", accounts: accounts),
                trustDomain: trustDomain,
                configuration: configuration,
                crypto: crypto,
                now: now
            )
        else { return nil }
        return MembershipDriver(
            instance: instance,
            clock: self,
            datagrams: datagrams,
            links: links,
            seed: generator.next()
        )
    }
}
