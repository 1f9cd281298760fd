import AWSWire
import IAM
import Router
import SigV4

/// The `iam` service.
package final class IAMService: APIService {
    private let store: IAMStore

    package init(_ store: IAMStore) { self.store = store }

    /// The names and protocols of the service, without its operations.
    package static var outline: ServiceModel {
        let query = QueryProtocol(namespace: "https://iam.amazonaws.com/doc/2010-05-08/")
        var model = ServiceModel(name: "iam", protocols: [.query(query)], throttling: IAMError.Code.throttling.kind)
        model.isGlobal = true
        model.accessDenied = IAMError.Code.accessDenied.kind
        return model
    }

    package var model: ServiceModel {
        var all = IAMIdentity.Kind.allCases.flatMap {
            IdentityOperations(kind: $0).all(store) + PermissionOperations(kind: $0).all(store)
        }
        for group in [GroupOperations.all, PolicyOperations.all, KeyOperations.all, ProviderOperations.all] {
            all += group(store)
        }
        return Self.outline.serving(all + [PolicySimulation.operation(store)], decider: store.router.decider)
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

extension AWSError {
    init(iam error: IAMError) { self.init(error.code.kind, error.message) }
}

extension IAMError {
    /// The errors of malformed fields, whose codes IAM does not have, become its `ValidationError`.
    init(aws error: AWSError) { self.init(Code(rawValue: error.kind.code) ?? .validation, error.message) }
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
