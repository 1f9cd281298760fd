import EventModel
import SansIO

/// What it costs to build the values of a request, which happens before its authorization.
extension WorkBudget {
    static let valueSteps: Int = 64
    /// The names of an object with more than 16 fields are hashed to find repeated ones.
    static let hashedNameSteps: Int = 384

    /// Takes the steps for parsing a JSON text, without building anything. Invalid JSON is left for the parser to report.
    package func require(valuesOf text: [UInt8]) throws(AWSError) {
        var reader = JSONReader(text)
        var (values, hashedNames) = (0, 0)
        // The number of fields of each open object.
        var fields: [Int] = []
        while values <= ParsedInputs.maximumValues, let token = try? reader.next(), token.kind != .end {
            switch token.kind {
            case .key:
                fields[fields.count - 1] += 1
                if fields[fields.count - 1] > 16 { hashedNames += 1 }
            case .objectEnd: fields.removeLast()
            case .arrayEnd: break
            case .objectStart:
                fields.append(0)
                values += 1
            default: values += 1
            }
        }
        guard values <= ParsedInputs.maximumValues else { throw ParsedInputs.tooManyValues }
        guard spend(values * Self.valueSteps + hashedNames * Self.hashedNameSteps) else {
            throw .validation(Self.excess("Reading the fields of the request") + ".")
        }
    }
}
