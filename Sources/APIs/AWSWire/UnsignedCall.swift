import EventModel
import SansIO

/// Recognizes AssumeRoleWithWebIdentity, whose caller has no access key. Only its form names the service and the account.
package enum UnsignedCall {
    static let service: String = "sts"
    private static let action: [UInt8] = Array("Action=AssumeRoleWithWebIdentity".utf8)
    /// Room for the longest token and session policies. Anyone can send such a request, so longer ones are not parsed.
    private static let maximumBytes: Int = 64 << 10
    private static let maximumFields: Int = 64

    /// Whether a request is such a call. A signature on it has no meaning.
    static func matches(_ request: HTTPRequest) -> Bool {
        guard request.body.count <= maximumBytes, request.isForm else { return false }
        let fields = form(of: request).split(separator: UInt8(ascii: "&"), maxSplits: maximumFields)
        return fields.last { $0.starts(with: "Action=".utf8) }?.elementsEqual(action) ?? false
    }

    /// The account of the role that such a call names; nil for any other request.
    package static func account(of request: HTTPRequest) -> AccountID? {
        guard matches(request), let fields = try? FormField.parse(form(of: request), limit: maximumFields) else {
            return nil
        }
        return fields.last { $0.name == "RoleArn" }.flatMap { ARN($0.value) }.flatMap { AccountID($0.account) }
    }

    private static func form(of request: HTTPRequest) -> ArraySlice<UInt8> {
        request.body.isEmpty ? request.query : request.body[...]
    }
}
