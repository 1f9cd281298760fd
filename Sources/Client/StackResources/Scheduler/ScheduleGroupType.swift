import EventModel
import StackCalls
import StackTemplates
import TemplateTree

struct ScheduleGroupType: TableDrivenType {
    let schema: ResourceSchema = ResourceSchema(
        "AWS::Scheduler::ScheduleGroup",
        naming: ResourceSchema.Naming("Name", maximumLength: 64),
        properties: [PropertyRule("Name"), PropertyRule("Tags", .tags)],
        attributes: ["Arn", "CreationDate", "LastModificationDate", "State"]
    )

    let row: OperationRow = OperationRow(.scheduler, "ScheduleGroup", readVerb: "Get").with { row in
        row.update = nil
        row.state = "State"
        row.tags = TagCalls(.scheduler, resourceField: "ResourceArn", form: .list)
    }

    func adjust(output: inout JSONObject) { output.spellTimes(in: "CreationDate", "LastModificationDate") }

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        guard let name = properties["Name"], name.text == "default" else { return properties }
        throw TemplateErrors([name.error("the schedule group default always exists")])
    }

    /// The service would delete the schedules in the group. Those of the stack are gone by now.
    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        let input: JSONObject = ["GroupName": .string(try spec.text("Name"))]
        let schedules: [JSONValue] = try site.caller.list(.scheduler, "ListSchedules", input, items: "Schedules")
        if let first = schedules.first {
            let name: String = first.object?["Name"]?.string ?? ""
            throw CallFailure(.conflict, "The group still has schedules, such as \(name). Delete them first.")
        }
        try site.caller.callIfPresent(
            .scheduler,
            row.delete,
            ["Name": .string(try spec.text("Name")), "OnlyIfEmpty": true]
        )
        _ = try description(of: spec.properties, at: site, outlasting: ["DELETING"])
    }
}
