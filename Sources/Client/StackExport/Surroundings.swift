import EventModel
import SansIO
import StackCalls
import StackResources

/// Remarks what the exported resources hold, feed or depend on, and what no template has.
struct Surroundings {
    let site: ResourceSite
    let request: ExportRequest
    let listing: AccountListing
    let remarks: RemarkList

    func note(around resources: [FoundResource]) throws(CallFailure) {
        for resource in resources {
            noteContents(of: resource)
            noteLinks(of: resource)
        }
        try noteFunctions(around: resources)
        if request.selectsEverything {
            let reason: String = "No call lists them. Put them again after the deployment."
            remarks.add(.leftOut, "rules that this account keeps on the buses of other accounts, if any", reason)
        }
        switch request.origin {
        case .aws:
            remarks.add(.leftOut, "retained buses and their subscribers, if any", "Only those of Busbar are exported.")
            for endpoint in try listing.list("global endpoints", .events, "ListEndpoints", items: "Endpoints") {
                remarks.add(.leftOut, "endpoint \(endpoint.field("Name"))", "Busbar has no global endpoints.")
            }
        case .busbar:
            try noteExtensions(around: resources)
        case .other:
            let subject: String = "global endpoints, webhook sources, MQTT sources and MQTT destinations, if any"
            remarks.add(.leftOut, subject, "This server is taken for an emulator, and was not asked for them.")
        }
    }

    private func noteContents(of resource: FoundResource) {
        let title: String = resource.address.title
        switch resource.address.kind {
        case .subscriber:
            remarks.add(.leftOut, "the positions of subscribers", "A copy begins at its StartingPosition.")
        case .archive, .retainedBus:
            remarks.add(.leftOut, "the events in the \(title)", "Data stays in the source account.")
        case .queue:
            remarks.add(.leftOut, "the messages in queues", "Data stays in the source account.")
        case .logGroup:
            remarks.add(.leftOut, "the events in log groups", "Data stays in the source account.")
        case .bus where resource.properties.texts(at: ["LogConfig.Level"]).contains { $0 != "OFF" }:
            remarks.add(.leftOut, "the log deliveries of the \(title)", "Connect the new bus to a log group again.")
        case .rule where resource.properties.texts(at: ["EventPattern.source"]).contains { $0.hasBytePrefix("aws.") }:
            remarks.add(.attention, title, "It matches events of AWS's services, which you must forward to Busbar.")
        default:
            break
        }
    }

    private func noteLinks(of resource: FoundResource) {
        for arn in resource.links.compactMap({ ARN($0) }) where AccountID(arn.account) != nil {
            let subject: String = "\(resource.address.title): \(arn)"
            guard OutsideTarget(arn: arn.description) == nil else { continue }
            if arn.account != site.account {
                remarks.add(
                    .attention,
                    subject,
                    "It names another account, which must allow the new one before you deploy."
                )
            } else if !arn.region.isEmpty, arn.region != site.region {
                remarks.add(.attention, subject, "It names another region, which needs an export of its own.")
            }
        }
    }

    private func noteFunctions(around resources: [FoundResource]) throws(CallFailure) {
        let reason: String = "Functions and their code are not exported. Deploy them from their SAM or CDK project."
        if request.selectsEverything || !request.names.isEmpty {
            for item in try listing.list("functions", .lambda, "ListFunctions", items: "Functions", paging: .nextMarker)
            {
                let name: String = item.field("FunctionName")
                if request.selects(name) { remarks.add(.leftOut, "function \(name)", reason) }
            }
        }
        let queues: Set<TextKey> = Set(resources.filter { $0.address.kind == .queue }.map { TextKey($0.arn) })
        guard !queues.isEmpty else { return }
        let mappings: [JSONValue] = try listing.list(
            "event source mappings",
            .lambda,
            "ListEventSourceMappings",
            items: "EventSourceMappings",
            paging: .nextMarker
        )
        for mapping in mappings where queues.contains(TextKey(mapping.field("EventSourceArn"))) {
            let subject: String = "mapping from \(mapping.field("EventSourceArn")) to \(mapping.field("FunctionArn"))"
            remarks.add(.leftOut, subject, reason)
        }
    }

    /// What Busbar has besides AWS's resources.
    private func noteExtensions(around resources: [FoundResource]) throws(CallFailure) {
        let reason: String =
            "CloudFormation has no type for it. Create it again with `busbar source` or `busbar destination`."
        for source in try listing.list("sources", .sources, "ListSources", items: "Sources") {
            remarks.add(.leftOut, "source \(source.field("Name"))", reason)
        }
        for destination in try listing.list("MQTT destinations", .sources, "ListDestinations", items: "Destinations") {
            remarks.add(.leftOut, "MQTT destination \(destination.field("Name"))", reason)
        }
        for address in resources.map(\.address) where address.kind == .destination {
            let subject: String = "the delivery settings of the \(address.title)"
            do throws(CallFailure) {
                let input: JSONObject = ["Name": .string(address.name)]
                let output: JSONObject = try site.caller.call(.sources, "DescribeApiDestinationSettings", input)
                guard let settings = output["Settings"], !settings.isBlank else { continue }
                remarks.add(.leftOut, "\(subject): \(settings.text)", reason)
            } catch {
                try remarks.note(error, hiding: subject)
            }
        }
    }
}
