import AWSWire
import EventModel
import IAM

/// OpenID Connect providers.
enum ProviderOperations {
    private static let noun: String = "OpenIDConnectProvider"
    private static let ignored: IgnoredField = IgnoredField(
        "ThumbprintList",
        "the issuer's certificate is verified with the CAs that the operator trusts"
    )

    static func all(_ store: IAMStore) -> [DeclaredOperation] {
        let target = IAMTarget(store, ["oidc-provider"], find: find)
        return target.tagOperations(noun) { provider, change throws(IAMError) in try change.save(provider) } + [
            IAMTarget(store, ["oidc-provider"], find: new).tagging(noun).with { $0.ignoring([ignored]) }
                .create("Create\(noun)", create),
            target.read("Get\(noun)", get),
            target.change("Delete\(noun)") { _, provider, change throws(IAMError) in try change.delete(provider) },
            editClientIDs("AddClientIDTo\(noun)", of: target, adds: true),
            editClientIDs("RemoveClientIDFrom\(noun)", of: target, adds: false),
            target.with { $0.ignoring([ignored]) }.change("Update\(noun)Thumbprint") {
                request,
                provider,
                change throws(IAMError) in
                var provider = provider
                provider.thumbprints = try thumbprints(request, required: true)
                try change.save(provider)
            },
            IAMTarget(store).read("List\(noun)s") { request, _ in
                let arns = request.store.providers(of: request.account).map {
                    request.named($0.arn(in: request.account))
                }
                return ["\(noun)List": .array(arns.map { .object(["Arn": .string($0)]) })]
            },
        ]
    }

    private static func find(_ request: IAMRequest) throws(IAMError) -> Found<OIDCProvider> {
        let arn = try request.arn("\(noun)Arn")
        let found = request.store.provider(at: String(arn.drop { $0 != "/" }.dropFirst()), in: request.account)
        guard let found, found.arn(in: request.account) == request.named(arn, in: "aws") else {
            let error = IAMError(.noSuchEntity, "OpenIDConnect Provider not found for arn \(arn)")
            return request.found(.failure(error), as: arn, tags: found?.tags)
        }
        return request.found(.success(found), as: arn, tags: found.tags)
    }

    private static func new(_ request: IAMRequest) throws(IAMError) -> Found<OIDCProvider> {
        guard let location = OIDCProvider.location(ofIssuer: try request.text("Url", 1...255)) else {
            throw IAMError(.invalidInput, "The URL must begin with https:// and a host, and have no query.")
        }
        let provider = OIDCProvider(location: location, created: request.store.now)
        return request.found(.success(provider), as: provider.arn(in: request.account))
    }

    private static func create(_ request: IAMRequest, _ new: OIDCProvider, _ change: IAMTransaction) throws(IAMError)
        -> JSONObject?
    {
        try request.refuse("ContextProvider", "IdentityCenterInstanceArn")
        var provider = new
        let arn = provider.arn(in: request.account)
        provider.tags = request.fields.tags.tags
        provider.clientIDs = try request.read { $0.strings("ClientIDList", element: 1...255) } ?? []
        provider.thumbprints = try thumbprints(request, required: false)
        try change.create(provider)
        return ["\(noun)Arn": .string(request.named(arn)), "Tags": TagDialect.iam.json(provider.tags)]
    }

    private static func get(_ request: IAMRequest, _ provider: OIDCProvider) -> JSONObject {
        [
            "Url": .string(provider.location), "ClientIDList": JSONValue(texts: provider.clientIDs),
            "ThumbprintList": JSONValue(texts: provider.thumbprints), "CreateDate": .date(provider.created),
            "Tags": TagDialect.iam.json(provider.tags),
        ]
    }

    private static func editClientIDs(_ name: String, of target: IAMTarget<OIDCProvider>, adds: Bool)
        -> DeclaredOperation
    {
        target.change(name) { request, provider, change throws(IAMError) in
            var provider = provider
            let id = try request.text("ClientID", 1...255)
            provider.clientIDs.removeAll { $0 == id }
            if adds { provider.clientIDs.append(id) }
            try change.save(provider)
        }
    }

    private static func thumbprints(_ request: IAMRequest, required: Bool) throws(IAMError) -> [String] {
        try request.read { $0.strings("ThumbprintList", required: required, length: 0...5, element: 40...40) } ?? []
    }
}
