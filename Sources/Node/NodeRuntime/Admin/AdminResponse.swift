import EventModel
import SansIO

/// The responses of the admin API.
enum AdminResponse {
    static func text(_ status: Int, _ body: String) -> HTTPResponse {
        HTTPResponse(
            status: status,
            headers: [HTTPField("content-type", "text/plain; charset=utf-8")],
            body: Array(body.utf8)
        )
    }

    static func json(_ object: JSONObject, status: Int = 200) -> HTTPResponse {
        HTTPResponse(
            status: status,
            headers: [HTTPField("content-type", "application/json")],
            body: JSONValue.object(object).bytes + [0x0A]
        )
    }
}
