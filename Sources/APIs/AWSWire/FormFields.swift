import SansIO

/// A field of a form or of a query string, decoded.
struct FormField {
    var name: String
    var value: String

    /// Reads `name=value` pairs that are joined with `&`.
    ///
    /// - Parameters:
    ///   - bytes: the pairs as sent.
    ///   - limit: the most pairs there may be.
    ///   - plusIsSpace: true in forms; in query strings of REST-JSON a plus is a plus (spec: control §1.4).
    /// - Returns: the fields in the order sent.
    /// - Throws: ``AWSErrorKind/serialization`` when there are more pairs, or when one is not UTF-8; a validation error
    ///   for a name with too many combining marks.
    static func parse(
        _ bytes: ArraySlice<UInt8>,
        limit: Int,
        plusIsSpace: Bool = true
    ) throws(AWSError) -> [FormField] {
        let pairs = bytes.split(separator: UInt8(ascii: "&"), maxSplits: limit)
        guard pairs.count <= limit else {
            throw AWSError(.serialization, "The request has more than \(limit) fields.")
        }
        var fields: [FormField] = []
        fields.reserveCapacity(pairs.count)
        for pair in pairs {
            let equals = pair.firstIndex(of: UInt8(ascii: "=")) ?? pair.endIndex
            guard let name = text(pair[..<equals], plusIsSpace) else {
                throw AWSError(.serialization, "The name of a field is not valid UTF-8.")
            }
            if CombiningMarks.exceedLimit(in: name) { throw .excessMarksInName }
            guard let value = text(pair[equals...].dropFirst(), plusIsSpace) else {
                throw AWSError(.serialization, "The value of the field \(name) is not valid UTF-8.")
            }
            fields.append(FormField(name: name, value: value))
        }
        return fields
    }

    private static func text(_ bytes: ArraySlice<UInt8>, _ plusIsSpace: Bool) -> String? {
        String(validating: PercentEncoding.decode(bytes, plusIsSpace: plusIsSpace), as: UTF8.self)
    }
}
