import Authorization
import EventModel
import PeerProtocol

/// Checks the claims of an entry against the accounts that the sender's certificate proves (architecture §6).
///
/// All other claims are names within one of these accounts: the principal, the rule that forwards, the last bus. A name outside
/// of the source account is refused, except a role of the receiving account, for which the intake needs a binding.
struct PeerAuthority {
    let node: NodeIdentity
    let scope: AccountScope
    /// The organizations of source accounts, as the node states them.
    var organizations: [AccountID: OrganizationPlace] = [:]
    let trustDomain: String

    /// Claims that stay within the source account; entries of a frame with equal claims share one instance.
    final class Claim {
        let destination: BusAddress
        /// The bus whose rule forwards the event; nil for an event that a caller puts, or that a subscriber forwards.
        let lastBus: BusAddress?
        let sender: EventSender
        let organization: RemoteOrganization

        init(
            destination: BusAddress,
            lastBus: BusAddress?,
            sender: EventSender,
            organization: RemoteOrganization
        ) {
            self.destination = destination
            self.lastBus = lastBus
            self.sender = sender
            self.organization = organization
        }
    }

    /// Returns the claims of an entry, or the verdict that refuses them.
    func check(_ entry: ForwardEntry) -> Result<Claim, Refusal> {
        let account = entry.sourceAccount
        guard scope.covers(account) else {
            return .failure(
                Refusal(.notCovered("The certificate of \(node) does not speak for account \(account)."))
            )
        }
        guard let destination = Self.bus(entry.bus) else {
            return .failure(Refusal(.malformed("\(entry.bus) is not the ARN of a bus.")))
        }
        guard let principal = ARN(entry.principal), principal.service == "iam",
            let owner = AccountID(principal.account),
            owner == account || owner == destination.account && !entry.isDirect && principal.resource.hasPrefix("role/")
        else { return .failure(Refusal(.denied("\(entry.principal) is no principal of account \(account)."))) }
        var lastBus: BusAddress?
        guard entry.hops.allSatisfy(Self.isHop) else {
            return .failure(Refusal(.malformed("A hop is not the ARN of a bus.")))
        }
        if let subscriber = SubscriberARN(entry.rule) {
            // The retained bus may belong to any account.
            guard subscriber.account == account, owner == account,
                entry.hops.last.flatMap({ RetainedBusARN($0) }) != nil
            else {
                return .failure(Refusal(.denied("The event did not come from a subscriber of account \(account).")))
            }
        } else if !entry.isDirect || !entry.hops.isEmpty {
            guard let hop = entry.hops.last.flatMap(BusAddress.init(arn:)), hop.account == account else {
                return .failure(Refusal(.denied("The event did not come from a bus of account \(account).")))
            }
            let bus = hop.ruleARN("")
            // Rule ARNs of the default bus omit the bus, so the rest must be a name without a slash.
            guard entry.rule.utf8.starts(with: bus.utf8),
                !entry.rule.utf8.dropFirst(bus.utf8.count).contains(UInt8(ascii: "/"))
            else {
                return .failure(Refusal(.denied("\(entry.rule) is no rule of \(hop.arn).")))
            }
            lastBus = hop
        }
        let organization = RemoteOrganization(
            organizations[account],
            within: scope.organizations,
            trustDomain: trustDomain
        )
        let sender: EventSender =
            owner == account
            ? Self.sender(of: entry, organization, destination) : Self.boundSender(of: entry, organization, destination)
        return .success(Claim(destination: destination, lastBus: lastBus, sender: sender, organization: organization))
    }

    private static func sender(
        of entry: ForwardEntry,
        _ organization: RemoteOrganization,
        _ destination: BusAddress
    ) -> EventSender {
        let account = entry.sourceAccount
        let author: EventSender.Author? = entry.isDirect ? nil : EventSender.Author(session: entry.session)
        var sender: EventSender = EventSender(
            subject: .remote(
                arn: entry.principal,
                session: entry.session,
                account: account,
                organization: organization
            ),
            name: entry.principal,
            isRule: !entry.isDirect,
            isRoot: false,
            origin: entry.isDirect
                ? RequestOrigin(entry.arrival, in: destination.region)
                : .service(sourceARN: entry.rule, account: account)
        )
        sender.author = author
        return sender
    }

    /// A rule that claims a role of the receiving account.
    private static func boundSender(
        of entry: ForwardEntry,
        _ organization: RemoteOrganization,
        _ destination: BusAddress
    ) -> EventSender {
        let use: EventSender.BoundUse = .init(by: entry.sourceAccount, subscription: nil, organization: organization)
        return EventSender(rule: entry.rule, role: entry.principal, of: destination.account, use)
    }

    /// Reads the ARN of a bus; nil if it is longer than any real one, because the ARN is stored with the event.
    private static func bus(_ arn: String) -> BusAddress? {
        guard arn.utf8.count <= longestARN else { return nil }
        return BusAddress(arn: arn)
    }

    static func isHop(_ arn: String) -> Bool {
        arn.utf8.count <= longestARN && (BusAddress(arn: arn) != nil || RetainedBusARN(arn) != nil)
    }

    /// The fixed parts and the account take 39 bytes, the bus's name at most 256; the rest is enough for any region.
    private static let longestARN = 384

    struct Refusal: Error {
        var verdict: PeerVerdict

        init(_ verdict: PeerVerdict) {
            self.verdict = verdict
        }
    }
}
