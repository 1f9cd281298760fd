import AWSWire
import EventModel
import IAM

/// OpenID Connect providers.
enum ProviderOperations {
    private static let noun: String = "OpenIDConnectProvider"

    static var all: [String: IAMOperation] {
        var all = TagOperations.all(noun, find: find) { provider, change throws(IAMError) in try change.save(provider) }
        all["Create\(noun)"] = .create(create)
        all["Get\(noun)"] = .read(get)
        all["Delete\(noun)"] = .change { request, change throws(IAMError) in try change.delete(find(request)) }
        all["AddClientIDTo\(noun)"] = .change(editClientIDs)
        all["RemoveClientIDFrom\(noun)"] = .change(editClientIDs)
        all["Update\(noun)Thumbprint"] = .change { request, change throws(IAMError) in
            var provider = try find(request)
            provider.thumbprints = try thumbprints(request, required: true)
            try change.save(provider)
        }
        all["List\(noun)s"] = .read { request throws(IAMError) in
            try request.authorize()
            let arns = request.store.providers(of: request.account).map { request.named($0.arn(in: request.account)) }
            return ["\(noun)List": .array(arns.map { .object(["Arn": .string($0)]) })]
        }
        return all
    }

    private static func find(_ request: IAMRequest) throws(IAMError) -> OIDCProvider {
        let arn = try request.arn("\(noun)Arn")
        let found = request.store.provider(at: String(arn.drop { $0 != "/" }.dropFirst()), in: request.account)
        try request.authorize(on: arn, tags: found?.tags ?? [])
        guard let found, found.arn(in: request.account) == request.named(arn, in: "aws") else {
            throw IAMError(.noSuchEntity, "OpenIDConnect Provider not found for arn \(arn)")
        }
        return found
    }

    private static func create(_ request: IAMRequest, _ change: IAMTransaction) throws(IAMError) -> JSONObject? {
        guard let location = OIDCProvider.location(ofIssuer: try request.text("Url", 1...255)) else {
            throw IAMError(.invalidInput, "The URL must begin with https:// and a host, and have no query.")
        }
        var provider = OIDCProvider(location: location, created: request.store.now)
        let arn = provider.arn(in: request.account)
        try request.authorize(on: arn)
        provider.tags = try request.initialTags(of: arn)
        provider.clientIDs = try request.read { $0.strings("ClientIDList", element: 1...255) } ?? []
        provider.thumbprints = try thumbprints(request, required: false)
        try change.create(provider)
        return ["\(noun)Arn": .string(request.named(arn)), "Tags": .array(provider.tags.map(JSONValue.tag))]
    }

    private static func get(_ request: IAMRequest) throws(IAMError) -> JSONObject {
        let provider = try find(request)
        return [
            "Url": .string(provider.location), "ClientIDList": JSONValue(texts: provider.clientIDs),
            "ThumbprintList": JSONValue(texts: provider.thumbprints), "CreateDate": .date(provider.created),
            "Tags": .array(provider.tags.map(JSONValue.tag)),
        ]
    }

    private static func editClientIDs(_ request: IAMRequest, _ change: IAMTransaction) throws(IAMError) {
        var provider = try find(request)
        let id = try request.text("ClientID", 1...255)
        provider.clientIDs.removeAll { $0 == id }
        if request.operation.hasPrefix("Add") { provider.clientIDs.append(id) }
        try change.save(provider)
    }

    private static func thumbprints(_ request: IAMRequest, required: Bool) throws(IAMError) -> [String] {
        try request.read { $0.strings("ThumbprintList", required: required, length: 0...5, element: 40...40) } ?? []
    }
}
