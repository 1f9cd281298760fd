import AccessPolicy
import EventModel
import SansIO

/// The only place that builds a condition context. `docs/reference/condition-keys.md` lists its keys.
extension PolicyDecider {
    /// The keys that any action may have, besides those of the principal. One that ends in `/` is a prefix.
    package static let globalKeys: [String] = [
        "aws:SecureTransport", "aws:RequestedRegion", "aws:SourceIp", "aws:UserAgent", "aws:Referer", "aws:SourceArn",
        "aws:SourceAccount", "aws:SourceOrgID", "aws:ViaAWSService", "aws:CurrentTime", "aws:EpochTime",
        "aws:ResourceTag/", "aws:TokenIssueTime", "aws:SourceIdentity", "aws:FederatedProvider",
        resourceAccountKey, resourceOrganizationKey, resourcePathsKey,
    ]

    /// A request as the policy engine takes it. The principal brings the keys that describe it.
    func authorizationRequest(_ request: AccessRequest, by principal: Principal) -> AuthorizationRequest {
        var question = requestWithoutContext(request, by: principal)
        addContext(of: request, to: &question)
        return question
    }

    /// Enough for the text of a refusal, and for policies that use no condition key.
    func requestWithoutContext(_ request: AccessRequest, by principal: Principal) -> AuthorizationRequest {
        var question = AuthorizationRequest(
            principal: principal,
            action: request.action == PolicyAction.assumeRole.name ? .assumeRole : PolicyAction(request.action),
            resource: request.resource
        )
        question.resourceAliases = request.resourceAliases
        question.unknownKeys = request.unknownKeys(in: directory)
        if request.isForAnyEvent { question.unknownKeys.insert(.eventKind) }
        if request.isForSomeEvent { question.unknownKeys.insert(.favourableEventKind) }
        if request.hasUnknownAliases { question.unknownKeys.insert(.keyAliases) }
        return question
    }

    func addContext(of request: AccessRequest, to question: inout AuthorizationRequest) {
        var context = RequestContext()
        addOrigin(of: request, to: &context)
        addSource(of: request, to: &context)
        switch request.subject {
        case .principal, .session: context.add(.viaAWSService, false)
        case .remote where request.source == nil && !request.isFromPoller: context.add(.viaAWSService, false)
        // The usual Deny by address tests this key to spare what services do.
        case .role, .remote, .service: break
        }
        context.addTime(clock.now)
        if request.action.hasBytePrefix("kms:") {
            context.add(conditionKey("kms:CallerAccount"), request.subject.account.description)
        }
        for tag in request.resourceTags { context.add(conditionKey("aws:ResourceTag/\(tag.key)"), tag.value) }
        for (name, values) in request.resourceKeys { context.add(conditionKey(name), values) }
        for (name, values) in request.keys { context.add(conditionKey(name), values) }
        if request.action.hasBytePrefix("iam:") { addReplacedTagKeys(request.resourceTags, to: &context) }
        for (name, _) in request.assumedKeys { context.remove(conditionKey(name)) }
        for (name, values) in request.assumedKeys { context.add(conditionKey(name), values) }
        question.context = context
        question.contextAliases = aliases(of: request)
    }

    private func addOrigin(of request: AccessRequest, to context: inout RequestContext) {
        switch request.origin {
        case .client(let connection):
            context.add(.secureTransport, connection.isSecure)
            context.add(.requestedRegion, ifPresent: request.region ?? connection.region)
            context.add(.sourceIP, ifPresent: connection.address)
            context.add(.userAgent, ifPresent: connection.userAgent)
            context.add(.referer, ifPresent: connection.referer)
        case .service(let arn, _):
            // Services call over TLS (spec: control §8.7).
            context.add(.secureTransport, true)
            context.add(.requestedRegion, ifPresent: request.region ?? Self.region(ofARN: arn))
        case .simulation: break
        }
    }

    private func addSource(of request: AccessRequest, to context: inout RequestContext) {
        guard let (arn, account) = request.source else { return }
        context.add(.sourceARN, ifPresent: arn)
        context.add(.sourceAccount, account.description)
        if let organization = directory.attributes(of: account).organizationID {
            context.add(.sourceOrganizationID, organization)
        } else if case .proven(let place) = request.statedOrganization(in: directory) {
            context.add(.sourceOrganizationID, place.id)
        }
    }

    /// IAM's tag keys ignore case, so `aws:TagKeys` also has the spellings that a request replaces or removes.
    private func addReplacedTagKeys(_ tags: [Tag], to context: inout RequestContext) {
        // IAM compares the keys of its stored tags in this form.
        let changed = Set(context.values(of: .tagKeys).map { TextKey($0.lowercased()) })
        for tag in tags where changed.contains(TextKey(tag.key.lowercased())) { context.add(.tagKeys, tag.key) }
    }

    /// The values that can only restrict access.
    private func aliases(of request: AccessRequest) -> RequestContext? {
        guard !request.contextAliases.isEmpty else { return nil }
        var aliases = RequestContext()
        for (name, values) in request.contextAliases { aliases.add(conditionKey(name), values) }
        return aliases
    }

    /// Parsing the whole ARN would allocate for each delivery.
    private static func region(ofARN arn: String) -> String {
        let bytes = arn.utf8.span
        var (start, end) = (0, -1)
        for _ in 0..<4 {
            start = min(end + 1, bytes.count)
            end = bytes.end(at: UInt8(ascii: ":"), in: start..<bytes.count)
        }
        return String(decoding: bytes.extracting(start..<end))
    }
}

extension RequestContext {
    fileprivate mutating func add(_ key: ConditionKey, _ values: [String]) {
        for value in values { add(key, value) }
    }

    fileprivate mutating func add(_ key: ConditionKey, ifPresent value: String) {
        if !value.isEmpty { add(key, value) }
    }
}

extension String {
    /// Whether two texts name the same condition key, in the case folding of the policy engine.
    package func isSameConditionKey(as other: String) -> Bool { ConditionKey(self) == ConditionKey(other) }
}
