import AWSWire
import EventModel
import Partners
import SansIO

extension ConstraintChecker {
    /// Reads the name of a partner event source.
    mutating func sourceName(_ field: String, required: Bool = true) -> String? {
        let pattern = TextPattern(#"aws\.partner(/[\.\-_A-Za-z0-9]+){2,}"#) { SourceName.isWellFormed($0) }
        return string(field, required: required, length: 1...SourceName.maximumLength, pattern: pattern)
    }
}

extension SourceDescription {
    /// Adds the fields that both sides see.
    func output(after fields: JSONObject) -> JSONObject {
        var output = fields
        output.put("State", state.name)
        output.put("CreationTime", created.jsonSeconds)
        if case .pending(let expires) = state { output.put("ExpirationTime", expires.jsonSeconds) }
        return output
    }
}

extension PageDialect {
    /// Many names may be of sources that are not shown.
    static let sources: PageDialect = PageDialect { $0.maximumScanned = 2_000 }
}

extension AWSError {
    init(_ error: PartnerError) {
        switch error {
        case .notFound: self.init(.resourceNotFound, error.message)
        case .alreadyExists: self.init(.resourceAlreadyExists, error.message)
        case .invalidState: self.init(AWSErrorKind("InvalidStateException"), error.message)
        case .limitExceeded: self.init(.limitExceeded, error.message)
        case .refused: self.init(AWSErrorKind("OperationDisabledException"), error.message)
        case .noRoute, .unavailable: self.init(.internalFailure, error.message)
        case .catalog(let error): self.init(error)
        }
    }
}

extension Result where Failure == PartnerError {
    func response(_ output: (Success) -> JSONObject?) -> APIResult { map(output).mapError { AWSError($0) } }
}
