import Authorization
import Queues
import Router

/// The parts of a router that MQTT sources use. It does not keep the router alive.
struct SourcePorts {
    let context: RouterContext
    let intake: BusIntake
    let queues: QueueDriver
    let decider: any AccessDecider
    let keptLetters: KeptLetters

    init(_ router: EventRouter) {
        (context, intake, queues, decider) = (router.context, router.intake, router.queues, router.decider)
        keptLetters = router.keptLetters
    }

    /// Writes a rate-limited line to the log.
    func log(_ level: ServiceNotice.Level, _ message: String, of route: SourceRoute, reason: String) {
        let fields = ["source": route.arn, "reason": reason]
        context.notice(.service(ServiceNotice(kind: message, level, message, fields: fields)))
    }
}
