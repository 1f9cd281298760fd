import EventModel
import Router
import SansIO

/// Signs requests to services with AWS's interface.
public protocol ServiceSigner: AnyObject {
    /// What may appear in no text: the secret access key and the session token.
    var secrets: [String] { get }
    /// False while this node lacks the access key.
    var hasKey: Bool { get }
    /// Whether the access key can change without a reload.
    var renewsKey: Bool { get }

    /// Adds the header fields of Signature Version 4.
    func sign(_ request: inout HTTPClientRequest, service: String, region: String, at time: Timestamp)
}

extension ServiceSigner {
    /// True.
    public var hasKey: Bool { true }
    /// False.
    public var renewsKey: Bool { false }
}

/// An endpoint where services of an account are, as the configuration names it.
public final class ServiceEndpoint {
    /// The account in the ARNs.
    let account: AccountID
    /// The services, by their names in ARNs.
    let services: Set<String>
    /// The regions; empty for all.
    let regions: Set<String>
    /// The accounts whose rules may use the endpoint.
    let users: Set<AccountID>
    let signer: any ServiceSigner
    private var hidden: (secrets: [String], texts: SecretTexts)
    private let url: String

    /// Creates an endpoint.
    ///
    /// - Parameters:
    ///   - account: the account in the ARNs.
    ///   - services: some of ``ServiceDirectory/names``.
    ///   - regions: the regions in the ARNs; empty for all.
    ///   - url: the URL without path, or with the path under which the service is. `{service}` and `{region}` in it stand for
    ///     those of the ARN.
    ///   - users: the accounts whose rules may use the endpoint.
    ///   - signer: signs the requests.
    public init(
        account: AccountID,
        services: Set<String>,
        regions: Set<String> = [],
        url: String,
        users: Set<AccountID>,
        signer: any ServiceSigner
    ) {
        self.account = account
        self.services = services
        self.regions = regions
        self.url = url
        self.users = users
        self.signer = signer
        hidden = (signer.secrets, SecretTexts(signer.secrets))
    }

    /// The secrets of the signer, to hide them in texts. The signer may have new ones at any time.
    var secrets: SecretTexts {
        let present = signer.secrets
        if present != hidden.secrets { hidden = (present, SecretTexts(present)) }
        return hidden.texts
    }

    /// The URL for an ARN, without a slash at its end.
    func url(for arn: ARN) -> String { Self.url(url, service: arn.service, region: arn.region) }

    /// Fills the placeholders of a URL, and removes slashes from its end.
    public static func url(_ text: String, service: String, region: String) -> String {
        var url = ""
        var rest = text[...]
        while let brace = rest.firstIndex(of: "{") {
            url += rest[..<brace]
            rest = rest[brace...]
            if rest.hasPrefix("{service}") {
                url += service
                rest = rest.dropFirst("{service}".count)
            } else if rest.hasPrefix("{region}") {
                url += region
                rest = rest.dropFirst("{region}".count)
            } else {
                url += "{"
                rest = rest.dropFirst()
            }
        }
        url += rest
        while url.hasSuffix("/") { url.removeLast() }
        return url
    }
}

/// Tells which services of which accounts are elsewhere: at AWS, or at something with AWS's interface.
public struct ServiceDirectory {
    /// The services that can be elsewhere, by their names in ARNs.
    public static let names = TargetService.all.map { $0.name }

    private let endpoints: [ServiceEndpoint]

    /// Creates a directory. Of several endpoints for an ARN, the first one counts.
    public init(_ endpoints: [ServiceEndpoint] = []) { self.endpoints = endpoints }

    /// The endpoint for an ARN; nil if the configuration names none.
    func endpoint(for arn: ARN) -> ServiceEndpoint? {
        guard !endpoints.isEmpty, TargetService.of(arn) != nil, Self.isRegion(arn.region) else { return nil }
        return endpoints.first { endpoint in
            endpoint.services.contains(arn.service) && endpoint.account.description == arn.account
                && (endpoint.regions.isEmpty || endpoint.regions.contains(arn.region))
        }
    }

    /// Whether a text can be a region. An account writes the ARN, and the region in it becomes a part of the host name: other
    /// characters could make it lead to any host.
    private static func isRegion(_ text: String) -> Bool {
        !text.isEmpty
            && text.utf8.allSatisfy { byte in
                switch byte {
                case 0x30...0x39, 0x61...0x7A, UInt8(ascii: "-"): true
                default: false
                }
            }
    }

    /// What an account may use, each as `SERVICE:REGION:OWNER`. The region `*` stands for all.
    package func grants(of account: AccountID) -> [String] {
        endpoints.filter { $0.users.contains(account) }.flatMap { endpoint -> [String] in
            let regions: Set<String> = endpoint.regions.isEmpty ? ["*"] : endpoint.regions
            return endpoint.services.flatMap { service in regions.map { "\(service):\($0):\(endpoint.account)" } }
        }.filter { has($0, for: account) }
    }

    /// Whether an account may use what ``grants(of:)`` of another cell names.
    package func has(_ grant: String, for account: AccountID) -> Bool {
        let parts = grant.split(separator: ":").map(String.init)
        guard parts.count == 3 else { return false }
        let first = endpoints.first { endpoint in
            endpoint.services.contains(parts[0]) && endpoint.account.description == parts[2]
                && (endpoint.regions.isEmpty || endpoint.regions.contains(parts[1]))
        }
        return first?.users.contains(account) == true
    }

    /// What the configuration lacks for a target of an account's rule; nil if it lacks nothing, or if the target is no service
    /// that is elsewhere.
    func gap(for arn: ARN, usedBy account: AccountID) -> String? {
        guard let service = TargetService.of(arn) else { return nil }
        guard let endpoint = endpoint(for: arn) else {
            guard !service.isServedHere else { return nil }
            return "The configuration of this node has no entry in `services` with `account` \(arn.account) and "
                + "\(arn.service) in its `services` for region \(arn.region)."
        }
        guard !endpoint.users.contains(account) else { return nil }
        return
            "The entry in `services` of the configuration for \(arn.service) of account \(arn.account) does not have "
            + "account \(account) in `usedBy`."
    }
}

/// What the targets at external services share.
final class ExternalServices {
    let http: OutboundHTTP
    /// A reload of the configuration replaces it.
    var directory: ServiceDirectory = ServiceDirectory()

    private(set) weak var dispatcher: TargetDispatcher?

    init(http: OutboundHTTP, dispatcher: TargetDispatcher) {
        self.http = http
        self.dispatcher = dispatcher
    }
}
