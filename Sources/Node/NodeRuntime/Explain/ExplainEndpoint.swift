import EventModel
import Explain
import Router
import SansIO

/// `GET /explain/ID`, which `busbar explain` asks: what became of an event.
struct ExplainEndpoint {
    let router: EventRouter
    private static let path = "/explain/"

    /// Answers a request for this path; false for any other path.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        guard request.target.hasPrefix(Self.path) else { return false }
        guard request.method == "GET" else {
            reply.send(AdminResponse.json(["error": "the method must be GET"], status: 405))
            return true
        }
        let id = String(request.target.dropFirst(Self.path.utf8.count))
        guard EventStory.isID(id) else {
            let text = "an event's id looks like 5c8a3f0e-0a5c-4e1b-9d53-0f4a3c2b1a00; PutEvents returns it"
            reply.send(AdminResponse.json(["error": .string(text)], status: 400))
            return true
        }
        router.story(of: id) { story in
            var answer = story.json
            answer["lines"] = .array(story.lines.map(JSONValue.string))
            reply.send(AdminResponse.json(answer))
        }
        return true
    }
}
