import AWSWire
import EventModel
import IAM
import Router
import SigV4

/// The `iam` service.
package final class IAMService: APIService {
    private let router: EventRouter
    private let store: IAMStore

    package init(router: EventRouter) { (self.router, store) = (router, router.iam) }

    /// The names and protocols of the service, without its operations.
    package static var outline: ServiceModel {
        let query = QueryProtocol(namespace: "https://iam.amazonaws.com/doc/2010-05-08/")
        var model = ServiceModel(name: "iam", protocols: [.query(query)], throttling: IAMError.Code.throttling.kind)
        model.isGlobal = true
        return model
    }

    package var model: ServiceModel {
        let groups: [[String: IAMOperation]] =
            IAMIdentity.Kind.allCases.flatMap {
                [IdentityOperations(kind: $0).all, PermissionOperations(kind: $0).all]
            }
            + [
                GroupOperations.all, PolicyOperations.all, KeyOperations.all, ProviderOperations.all,
                PolicySimulation.all,
            ]
        let all = groups.flatMap { $0 }
        let thumbprints = IgnoredField(
            "ThumbprintList",
            of: ["CreateOpenIDConnectProvider", "UpdateOpenIDConnectProviderThumbprint"],
            "the issuer's certificate is verified with the CAs that the operator trusts"
        )
        return Self.outline.serving(
            Dictionary(uniqueKeysWithValues: all.map { ($0.key, serve($0.value, named: $0.key)) }),
            audit: Dictionary(uniqueKeysWithValues: all.map { ($0.key, $0.value.audit) }),
            ignoring: [thumbprints]
        )
    }

    private func serve(_ operation: IAMOperation, named name: String) -> ServiceOperation {
        ServiceOperation(input: IAMShapes.input, output: IAMShapes.output) { [router, store] call, respond in
            operation.run(IAMRequest(operation: name, call: call, router: router, store: store)) { result in
                respond(result.mapError { AWSError($0.code.kind, $0.message) })
            }
        }
    }
}

extension IAMService: StoredKeys {
    package func key(_ id: String) -> AccessKeys.Key? {
        store.credential(id).map {
            AccessKeys.Key(
                credential: SigV4Credential(secret: $0.secret),
                caller: Caller(account: $0.account, arn: $0.userARN, userID: $0.userID)
            )
        }
    }

    package func noteUse(of id: String, service: String, region: String) {
        store.noteUse(of: id, service: service, region: region)
    }
}

extension IAMError.Code {
    fileprivate var kind: AWSErrorKind {
        switch self {
        case .accessDenied: AWSErrorKind(rawValue, status: 403)
        case .noSuchEntity: AWSErrorKind(rawValue, status: 404)
        case .alreadyExists, .deleteConflict, .limitExceeded: AWSErrorKind(rawValue, status: 409)
        case .serviceFailure: AWSErrorKind(rawValue, status: 500, fault: .receiver)
        case .invalidInput, .malformedPolicy, .throttling, .unmodifiable, .validation: AWSErrorKind(rawValue)
        }
    }
}
