import EventModel
import SansIO

/// A protocol of services that Busbar does not have. It is known only as far as a refusal needs it: a client that cannot read
/// an error shows neither its code nor its text.
public enum ForeignProtocol: Sendable {
    /// REST-XML as Amazon S3 speaks it: the error is the root of the answer.
    case s3
    /// The query protocol as Amazon EC2 speaks it, with a list of errors.
    case ec2
    /// Smithy RPC v2 with CBOR.
    case cbor

    /// The signing names of Amazon S3.
    private static let s3Names: Set = ["s3", "s3express", "s3-object-lambda"]
    /// The paths of S3 Control, whose errors look like those of the query protocol.
    private static let controlPrefix = "/v20180820/"

    /// The protocol of a request to a service that Busbar does not have; nil if Busbar speaks it for other services.
    init?(_ request: HTTPRequest, signingName: String) {
        if request.speaksCBOR {
            self = .cbor
        } else if signingName == "ec2" {
            self = .ec2
        } else if Self.s3Names.contains(signingName), !request.path.hasPrefix(Self.controlPrefix) {
            self = .s3
        } else {
            return nil
        }
    }

    /// The answer to a call.
    func response(_ error: AWSError, requestID: String) -> HTTPResponse {
        var headers = [HTTPField("x-amzn-requestid", requestID), HTTPField("content-type", contentType)]
        guard self == .cbor else {
            var xml = XMLWriter()
            xml.append(error, as: self, requestID: requestID)
            return HTTPResponse(status: error.kind.status, headers: headers, body: xml.bytes)
        }
        headers.append(HTTPField("smithy-protocol", "rpc-v2-cbor"))
        var writer = CBORWriter()
        writer.append(["__type": .string(error.kind.code), "message": .string(error.message)])
        return HTTPResponse(status: error.kind.status, headers: headers, body: writer.bytes)
    }

    private var contentType: String { self == .cbor ? "application/cbor" : "text/xml" }
}
