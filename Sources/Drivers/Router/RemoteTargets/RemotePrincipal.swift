import Authorization
import EventModel
import PeerProtocol

/// Who acts on a resource of another cell, as the sending cell names it. A certificate proves only the account, so every name
/// must lie within that account.
package struct RemotePrincipal: Equatable {
    package var account: AccountID
    /// The ARN of the root, a user or a role, or the name of a service.
    package var name: String
    /// The session of a role, or empty.
    package var session: String
    /// The ARN of the rule, pipe, function or schedule group on whose behalf it acts, or empty.
    package var sourceARN: String

    package init(account: AccountID, name: String, session: String, sourceARN: String) {
        self.account = account
        self.name = name
        self.session = session
        self.sourceARN = sourceARN
    }

    /// Names a subject of this cell.
    package init(_ subject: AccessRequest.Subject, sourceARN: String?) {
        let session = subject.roleSession?.name ?? ""
        self.init(account: subject.account, name: subject.name, session: session, sourceARN: sourceARN ?? "")
    }

    /// Reads ``json``, for the account that the certificate proves.
    package init(_ fields: JSONObject, of account: AccountID) {
        self.init(
            account: account,
            name: fields["principal"]?.string ?? "",
            session: fields["session"]?.string ?? "",
            sourceARN: fields["sourceARN"]?.string ?? ""
        )
    }

    package var json: JSONObject {
        ["principal": .string(name), "session": .string(session), "sourceARN": .string(sourceARN)]
    }

    package var isService: Bool { name == ServicePrincipal.events || name == ServicePrincipal.scheduler }

    /// Why the account cannot vouch for these names; nil if it can.
    package var fault: String? {
        guard [name, session, sourceARN].allSatisfy({ $0.utf8.count <= 2_048 }) else { return "A name is too long." }
        if isService || !sourceARN.isEmpty {
            guard let service = sourceService, !isService || service == name else {
                return "'\(sourceARN)' is no rule or schedule group of account \(account) for which \(name) acts."
            }
        }
        guard isService || ARN(name).map({ $0.service == "iam" && AccountID($0.account) == account }) == true else {
            return "\(name) is no principal of account \(account)."
        }
        return nil
    }

    /// The service that owns ``sourceARN``. No real name has a colon, with which a wildcard could match another account.
    private var sourceService: String? {
        guard let arn = ARN(sourceARN), AccountID(arn.account) == account else { return nil }
        if arn.service == "lambda", arn.resource.hasPrefix("function:") {
            return arn.resource.utf8.count { $0 == UInt8(ascii: ":") } == 1 ? ServicePrincipal.lambda : nil
        }
        guard !arn.resource.utf8.contains(UInt8(ascii: ":")) else { return nil }
        if arn.service == "events", arn.resource.hasPrefix("rule/") || SubscriberARN(arn) != nil {
            return ServicePrincipal.events
        }
        if arn.service == "pipes", arn.resource.hasPrefix("pipe/") { return ServicePrincipal.pipes }
        let isGroup = arn.service == "scheduler" && arn.resource.hasPrefix("schedule-group/")
        return isGroup ? ServicePrincipal.scheduler : nil
    }

    /// The request for the receiving cell's policies. The resource's policy must allow it, even within one account.
    package func request(
        _ action: String,
        on resource: PolicyResource,
        keys: [(key: String, values: [String])] = [],
        organization: RemoteOrganization,
        host: any TargetHost
    ) -> AccessRequest {
        let subject: AccessRequest.Subject =
            isService
            ? .service(name: name, sourceARN: sourceARN, sourceAccount: account)
            : .remote(arn: name, session: session, account: account, organization: organization)
        let origin = RequestOrigin(remoteSource: sourceARN, of: account, in: resource.region ?? "")
        var request = AccessRequest(subject: subject, action: action, resource: resource, origin: origin, keys: keys)
        if !host.hosts(account) { request.sourceOrganization = organization }
        return request
    }
}

extension RequestOrigin {
    /// What another cell sends for a source, or for a caller if the ARN is empty. The caller's connection is unknown here.
    package init(remoteSource arn: String, of account: AccountID, in region: String) {
        self = arn.isEmpty ? .node(in: region) : .service(sourceARN: arn, account: account)
    }

    /// What another cell states about an event that is put directly. The rest of the connection is unknown here.
    init(_ arrival: ForwardEntry.Arrival, in region: String) {
        switch arrival {
        case .secure: self = .node(in: region)
        case .ownWork: self = .ownWork(in: region)
        case .insecure:
            self = .client(Connection(address: "", isSecure: false, userAgent: "", referer: "", region: region))
        }
    }

    /// What this cell states about such an event.
    var arrival: ForwardEntry.Arrival {
        guard case .client(let connection) = self else { return .secure }
        if connection.isOwnWork { return .ownWork }
        return connection.isSecure ? .secure : .insecure
    }
}

extension PolicyResource {
    /// A resource of another cell as the sending cell checks it, so that only the sender's own policies decide.
    package var inRemoteCell: PolicyResource {
        var resource = self
        resource.policy = DeliveryAuthorizer.openPolicy
        resource.tags = []
        resource.isInRemoteCell = true
        return resource
    }
}
