import SansIO

/// An operation with its name.
package final class NamedOperation {
    package let name: String
    package let operation: ServiceOperation

    package init(name: String, operation: ServiceOperation) {
        self.name = name
        self.operation = operation
    }
}

/// A service with what is derived from its model once.
package final class ServedService {
    /// Keeps the service alive, which its operations need not do.
    let service: any APIService
    package let model: ServiceModel
    let paths: PathTree
    let operations: [String: NamedOperation]

    init(_ service: any APIService, model: ServiceModel, warnings: IgnoredFieldWarnings?) {
        self.service = service
        var model: ServiceModel = model
        warnings?.watch(&model)
        self.model = model
        paths = PathTree(model.operations)
        operations = model.operations.reduce(into: [:]) {
            $0[$1.key] = NamedOperation(name: $1.key, operation: $1.value)
        }
    }
}

/// Who serves a request, and the protocol in which it is answered.
package struct ServiceRoute {
    /// Nil when the request names no service, or one that Busbar does not have.
    package var service: ServedService?
    package var wire: WireProtocol
    /// Why nobody serves the request, although it names a service.
    var refusal: AWSError?
    /// Whether the request is an ``UnsignedCall``.
    var isUnsigned: Bool = false

    package init(service: ServedService? = nil, wire: WireProtocol, refusal: AWSError? = nil) {
        self.service = service
        self.wire = wire
        self.refusal = refusal
    }
}

/// The services behind a front, found by what a request says of itself (spec: control §1.7).
package struct ServiceDirectory {
    /// Services of AWS that answer in XML although their requests are no forms, by signing name.
    private static let xmlServices: Set = ["cloudfront", "route53", "s3"]
    /// The texts of refusals name a service as its signatures do.
    private static func text(_ signingName: String) -> String { "Busbar does not have the service \(signingName)." }

    private var byTargetPrefix: [String: ServiceRoute] = [:]
    private var bySigningName: [String: ServedService] = [:]
    /// The services that share the signing name of another one, by their names in paths.
    private var byPathName: [String: ServedService] = [:]

    /// The paths of the services beside the protocols of AWS.
    private(set) var customRoutes: [CustomRoute] = []

    /// Adds a service, or replaces the one of the same name.
    mutating func add(_ service: any APIService, model: ServiceModel? = nil, warnings: IgnoredFieldWarnings? = nil) {
        let served = ServedService(service, model: model ?? service.model, warnings: warnings)
        if let name = served.model.pathName {
            byPathName[name] = served
        } else {
            bySigningName[served.model.signingName] = served
        }
        customRoutes = all.flatMap(\.model.customRoutes)
        for wire in served.model.protocols {
            guard case .json(_, let prefix, _) = wire else { continue }
            byTargetPrefix[prefix] = ServiceRoute(service: served, wire: wire)
        }
    }

    /// All services, in the order of their names.
    package var all: [ServedService] {
        (Array(bySigningName.values) + byPathName.values).sorted { $0.model.key < $1.model.key }
    }

    /// The service with a ``ServiceModel/key``.
    package subscript(key: String) -> ServedService? {
        bySigningName[key] ?? byPathName.values.first { $0.model.name == key }
    }

    /// Finds the service by the prefix of `X-Amz-Target` or the path of RPC v2, or else by the service in the signature's scope.
    func route(_ request: HTTPRequest, target: String?, signingName: String?) -> ServiceRoute {
        if let target {
            let bytes = target.utf8.span
            let prefix = bytes.extracting(first: bytes.end(at: UInt8(ascii: "."), in: bytes.indices))
            if let route = byTargetPrefix[String(decoding: prefix)] { return route }
            let missing = signingName.flatMap { bySigningName[$0] == nil ? Self.text($0) : nil }
            let isVersion0 = request.mediaType.is("application/x-amz-json-1.0")
            return ServiceRoute(
                wire: .json(version: isVersion0 ? "1.0" : "1.1", targetPrefix: "", isQueryCompatible: true),
                refusal: AWSError(.unknownOperation, missing ?? "Busbar does not have the operation \(target).")
            )
        }
        if request.speaksCBOR, let served = request.rpcNames.flatMap({ byPathName[$0.service] }),
            let wire = served.model.protocols.first
        {
            return ServiceRoute(service: served, wire: wire)
        }
        let isForm = request.isForm
        if !isForm, request.method == "GET", let route = resourceRoute(request.path, signingName) { return route }
        if isForm, signingName ?? UnsignedCall.service == UnsignedCall.service, UnsignedCall.matches(request),
            let served = bySigningName[UnsignedCall.service], let wire = served.model.protocols.first
        {
            var route = ServiceRoute(service: served, wire: wire)
            route.isUnsigned = true
            return route
        }
        guard let signingName else { return ServiceRoute(wire: Self.plain(isForm)) }
        // The letter case of a scope counts, but the check of the signature tells that.
        guard let served = bySigningName[signingName] ?? bySigningName[signingName.lowercased()] else {
            if let foreign = ForeignProtocol(request, signingName: signingName) {
                let kind: AWSErrorKind = foreign == .cbor ? .unknownOperation : .invalidAction
                return ServiceRoute(wire: .foreign(foreign), refusal: AWSError(kind, Self.text(signingName)))
            }
            return Self.refusal(Self.text(signingName), isForm || Self.xmlServices.contains(signingName))
        }
        let protocols = served.model.protocols
        if request.speaksCBOR, let wire = protocols.first(where: \.isCBOR) {
            return ServiceRoute(service: served, wire: wire)
        }
        if let wire = protocols.first(where: { $0.isQuery == isForm }) ?? (isForm ? nil : protocols.first) {
            return ServiceRoute(service: served, wire: wire)
        }
        return Self.refusal("The service \(served.model.name) does not speak the query protocol.", true)
    }

    /// Refuses a request without an action if its path is that of a resource, such as a queue.
    private func resourceRoute(_ path: Substring, _ signingName: String?) -> ServiceRoute? {
        for served in all where signingName ?? served.model.signingName == served.model.signingName {
            for case .query(let query) in served.model.protocols where query.isResource(path) {
                return ServiceRoute(service: served, wire: .query(query), refusal: QueryProtocol.missingAction)
            }
        }
        return nil
    }

    private static func refusal(_ text: String, _ isXML: Bool) -> ServiceRoute {
        ServiceRoute(wire: plain(isXML), refusal: AWSError(isXML ? .invalidAction : .unknownOperation, text))
    }

    /// The protocol of an answer that comes from no service.
    private static func plain(_ isXML: Bool) -> WireProtocol {
        isXML ? .query(QueryProtocol(namespace: "")) : .json(version: "1.1", targetPrefix: "")
    }
}

extension HTTPRequest {
    /// The path as sent.
    package var path: Substring {
        target[..<(target.utf8.firstIndex(of: UInt8(ascii: "?")) ?? target.endIndex)]
    }

    /// The query string as sent.
    var query: ArraySlice<UInt8> {
        Array(target.utf8.drop { $0 != UInt8(ascii: "?") }.dropFirst())[...]
    }

    /// Whether this is a request of Smithy RPC v2 with CBOR.
    var speaksCBOR: Bool { header("smithy-protocol") == "rpc-v2-cbor" }

    /// The names in a path that ends with `/service/NAME/operation/OPERATION`. A client's endpoint may have a path of its own.
    var rpcNames: (service: String, operation: String)? {
        let parts: [Substring.UTF8View] = path.utf8.split(separator: UInt8(ascii: "/")).suffix(4)
        guard parts.count == 4, parts.allSatisfy({ $0.allSatisfy { $0 < 0x80 } }) else { return nil }
        return (String(decoding: parts[1], as: UTF8.self), String(decoding: parts[3], as: UTF8.self))
    }

    /// Whether this is a request of the query protocol: a form, or a query string that names an action.
    var isForm: Bool {
        mediaType.isForm
            || target.contains("?Action=") || target.contains("&Action=")
    }
}
