import Assembly
import EventModel
import Explain
import NodeSupport
import Router

/// `POST /policy/explain` and `POST /policy/simulate`: questions about the current policies, rules and targets.
///
/// Both take and return JSON, change nothing and deliver nothing. Remote cells are asked whether their buses would take an
/// event.
struct PolicyEndpoints {
    let node: AssembledNode
    var router: EventRouter { node.router }

    func serve(_ routes: AdminDispatcher) {
        routes.serve(\.access, explain)
        routes.serve(\.simulate, simulate)
    }

    private static func required(_ text: String?, _ name: String) throws -> String {
        guard let text, !text.isEmpty else { throw AdminRefusal("\(name) must be a string") }
        return text
    }

    private func explain(_ input: AccessInput, _ reply: AdminReply<AccessView>) throws {
        var question = AccessQuestion(
            principal: try Self.required(input.principal, "principal"),
            action: try Self.required(input.action, "action"),
            resource: try Self.required(input.resource, "resource")
        )
        let members = input.context?.object?.members ?? []
        guard members.count <= 100 else { throw AdminRefusal("context has more than 100 keys") }
        for member in members {
            let values = member.value.array?.compactMap(\.string) ?? member.value.string.map { [$0] } ?? []
            guard !values.isEmpty, values.count <= 100 else {
                throw AdminRefusal("context must map keys to strings or to lists of 1 to 100 strings")
            }
            question.context.append((member.key, values))
        }
        let notes = try question.resolveSession(token: input.sessionToken, in: node)
        do throws(AccessQuestion.Fault) {
            try node.explainer.explain(question) { explanation in
                var view = AccessView(explanation)
                view.lines += notes
                reply.send(view)
            }
        } catch {
            throw AdminRefusal(error.description)
        }
    }

    private func simulate(_ input: WalkInput, _ reply: AdminReply<WalkView>) throws {
        let from = try Self.required(input.from, "from")
        guard let account = AccountID(from) ?? AccountID(ARN(from)?.account ?? "") else {
            throw AdminRefusal("from must be an account's twelve digits or a principal's ARN")
        }
        guard let bus = BusAddress(arn: try Self.required(input.bus, "bus")) else {
            throw AdminRefusal("bus must be the ARN of an event bus")
        }
        guard let object = input.event else { throw AdminRefusal("event is missing") }
        let event: HypotheticalEvent
        do throws(HypotheticalEvent.Fault) {
            event = try HypotheticalEvent(object.bytes, from: account, region: bus.region, now: router.now)
        } catch {
            throw AdminRefusal(error.description)
        }
        let root = "arn:\(ARN.partition(of: bus.region)):iam::\(account):root"
        let caller = AccountID(from) == nil ? from : root
        node.explainer.simulate(event, by: caller, of: account, to: bus) {
            reply.send(WalkView(walk: $0.json, lines: $0.lines))
        }
    }
}
