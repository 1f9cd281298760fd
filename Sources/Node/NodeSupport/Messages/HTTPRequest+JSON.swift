import EventModel
import SansIO

extension HTTPRequest {
    /// The JSON object of a change; nil for any other body. A page in a browser cannot send JSON to another origin.
    package var jsonBody: JSONObject? {
        guard mediaType.is("application/json") else { return nil }
        return (try? JSONValue(parsing: body))?.object
    }
}
