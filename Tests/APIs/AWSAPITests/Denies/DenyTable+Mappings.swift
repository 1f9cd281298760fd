import Assembly
import EventModel
import Mappings
import MemoryPorts
import Queues
import Router
import ServiceKit

extension DenyTable {
    static func mappingRows(_ scene: DenyScene) -> [DenyRow] {
        let (table, account) = (scene.parts.mappings.table, scene.api.accounts[0])
        let key = table.key("m", of: account, region: scene.region)
        let queue = QueueKey(region: scene.region, account: account, name: "K")
        var mapping = Mapping(queue: queue, function: scene.arn("lambda", "function:f"))
        (mapping.isEnabled, mapping.tags) = (false, [EventModel.Tag(key: "env", value: "prod")])
        table.put(key, { _ throws(ResourceError) in mapping }, completion: { _ in })
        scene.api.shard.run()

        let one = DenyRow.Resource(arn: key.mappingARN, spellings: scene.spellings(key.mappingARN), isTagged: true)
        let route = "'FunctionName':'f','EventSourceArn':'\(queue)'"
        let groups = [
            ("CreateEventSourceMapping ListEventSourceMappings", DenyRow.Resource(arn: "*"), route),
            ("ListTags TagResource UntagResource", one, "'Resource':'@','Tags':{'k':'v'},'TagKeys':['k']"),
            ("GetEventSourceMapping UpdateEventSourceMapping DeleteEventSourceMapping", one, "'UUID':'m'"),
        ]
        let (role, deployed) = (DenyRow.Resource(arn: scene.role), "'FunctionName':'deployed'")
        let usingRole = [
            ("CreateEventSourceMapping", "\(deployed),'EventSourceArn':'\(queue)'"),
            ("UpdateEventSourceMapping", "\(deployed),'UUID':'m'"),
            ("UpdateFunctionCode", deployed), ("UpdateFunctionConfiguration", deployed),
            ("CreateAlias", "\(deployed),'Name':'new','FunctionVersion':'$LATEST'"),
            ("UpdateAlias", "\(deployed),'Name':'new','FunctionVersion':'$LATEST'"),
        ].map { DenyRow(operation: "lambda:\($0)", action: "iam:PassRole", resource: role, fields: $1) }
        return usingRole
            + groups.flatMap { names, resource, fields in
                names.split(separator: " ").map {
                    DenyRow(operation: "lambda:\($0)", action: "lambda:\($0)", resource: resource, fields: fields)
                }
            }
    }
}
