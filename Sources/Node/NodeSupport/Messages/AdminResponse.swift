import EventModel
import SansIO

/// The responses of the admin API.
package enum AdminResponse {
    package static func text(_ status: Int, _ body: String) -> HTTPResponse {
        HTTPResponse(
            status: status,
            headers: [HTTPField("content-type", "text/plain; charset=utf-8")],
            body: Array(body.utf8)
        )
    }

    package static func json(_ object: JSONObject, status: Int = 200) -> HTTPResponse {
        HTTPResponse(
            status: status,
            headers: [HTTPField("content-type", "application/json")],
            body: JSONValue.object(object).bytes + [0x0A]
        )
    }
}

/// Why an admin request is refused.
package struct AdminRefusal: Error, Equatable {
    package let text: String
    package let status: Int
    /// The caller, if the gate has authenticated it.
    package let user: String?

    package init(_ text: String, status: Int = 400, user: String? = nil) {
        (self.text, self.status, self.user) = (text, status, user)
    }

    package var response: HTTPResponse {
        var response = AdminResponse.json(["error": .string(text)], status: status)
        if status == 401 { response.headers.append(HTTPField("www-authenticate", #"Bearer realm="busbar""#)) }
        return response
    }
}
