import AWSWire
import EventModel
import IAM

/// Reads the fields of a request, with the constraints of IAM's service model.
extension IAMRequest {
    private static let namePattern: TextPattern = TextPattern(#"[\w+=,.@-]+"#) {
        $0.utf8.allSatisfy { TextPattern.isNameByte($0) || "+=,@".utf8.contains($0) }
    }
    private static let pathPattern: TextPattern = TextPattern(#"(/)|(/[\u0021-\u007E]+/)"#) {
        $0.hasPrefix("/") && $0.hasSuffix("/") && $0 != "//" && $0.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F }
    }

    private static let paging: PageDialect = PageDialect {
        ($0.limitField, $0.limits) = ("MaxItems", 1...1_000)
        ($0.tokenField, $0.nextField, $0.truncatedField) = ("Marker", "Marker", "IsTruncated")
        $0.foreignToken = AWSError(iam: IAMError(.invalidInput, "Invalid Marker."))
    }

    func has(_ field: String) -> Bool { call.input[field] != nil }

    func refuse(_ fields: String...) throws(IAMError) {
        guard let field: String = fields.first(where: has) else { return }
        throw IAMError(.invalidInput, "Busbar does not support \(field).")
    }

    func read<Value>(_ body: (inout ConstraintChecker) throws(AWSError) -> Value) throws(IAMError) -> Value {
        var checker = ConstraintChecker(call.input)
        do throws(AWSError) {
            let value = try body(&checker)
            try checker.finish()
            return value
        } catch {
            throw IAMError(aws: error)
        }
    }

    func text(_ field: String, _ length: ClosedRange<Int> = 1...131_072, _ pattern: TextPattern? = nil) throws(IAMError)
        -> String
    {
        try read { $0.string(field, required: true, length: length, pattern: pattern) } ?? ""
    }

    func name(_ field: String, atMost length: Int = 128) throws(IAMError) -> String {
        try text(field, 1...length, Self.namePattern)
    }

    func path(_ field: String = "Path") throws(IAMError) -> String? {
        try read { $0.string(field, length: 1...512, pattern: Self.pathPattern) }
    }

    func pathPrefix() throws(IAMError) -> String { try read { $0.string("PathPrefix", length: 1...512) } ?? "/" }

    func description() throws(IAMError) -> String? { try read { $0.string("Description", length: 0...1_000) } }

    func arn(_ field: String) throws(IAMError) -> String {
        try read { input throws(AWSError) in try input.iamARN(field, required: true) } ?? ""
    }

    func page() throws(IAMError) -> Page { try read { input throws(AWSError) in try Page(&input, Self.paging) } }
}

extension ConstraintChecker {
    mutating func iamARN(_ field: String, required: Bool) throws(AWSError) -> String? {
        guard let text = string(field, required: required, length: 20...2_048) else { return nil }
        try finish()
        guard let arn = ARN(text) else {
            throw AWSError(iam: IAMError(.validation, "Invalid ARN:  Could not be parsed!"))
        }
        guard arn.service == "iam", text.utf8.allSatisfy({ $0 < 0x7F }) else {
            throw AWSError(iam: IAMError(.invalidInput, "ARN \(text) is not valid."))
        }
        return text
    }
}
