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

extension Page {
    /// Lists the names for which `item` returns a value. A page ends early after many others.
    func list(_ field: String, of names: [String], prefix: String, item: (String) -> JSONObject?) -> JSONObject {
        let start = cut(names, prefix: prefix).names.startIndex
        var items: [JSONValue] = []
        var token: String?
        for index in start..<names.count {
            guard names[index].hasPrefix(prefix) else { break }
            let found = item(names[index])
            if found != nil && items.count == limit || index - start == 2_000 {
                token = Self.token(names[index - 1])
                break
            }
            if let found { items.append(.object(found)) }
        }
        var output: JSONObject = [field: .array(items)]
        output.put("NextToken", token)
        return output
    }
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
