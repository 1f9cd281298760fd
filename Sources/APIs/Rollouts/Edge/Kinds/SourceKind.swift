import Brokers
import EventModel
import SansIO
import ServiceKit
import WebhookSources
import Webhooks

/// No operation changes the kind of a source. Replacing it would forget its delivery ids or its session, so CreateSource gets to refuse.
struct SourceKind: PieceKind {
    let service: String = "sources"
    let part: ManagedPart = .sources

    func creation(of piece: Piece, at site: EdgeSite) -> Timestamp? {
        let (webhooks, brokers) = (site.sources.table, site.brokers.sources)
        return webhooks[key(piece, webhooks)]?.created ?? brokers[key(piece, brokers)]?.created
    }

    func steps(to wanted: WantedPiece, from former: Claims, at site: EdgeSite) -> [Step] {
        if wanted.hasBroker { return steps(toSubscription: wanted, in: site.brokers.sources) }
        let (key, fields) = (key(wanted.piece, site.sources.table), wanted.fields)
        guard let source = site.sources.table[key], source.definition.kind.rawValue == fields["Kind"]?.string else {
            return [Step("CreateSource", fields)]
        }
        let (name, secret) = (JSONValue.string(key.name), fields["Secret"]?.string ?? "")
        let (update, isEqual) = update(["Name": name], to: fields, bus: source.bus, source.definition.settings)
        let rotation = Step("RotateSourceSecret", ["Name": name, "Secret": .string(secret)])
        return (site.sources.hasSecret(secret, at: key) ? [] : [rotation]) + (isEqual ? [] : [update])
    }

    func deletion(of piece: Piece) -> Step { Step("DeleteSource", ["Name": .string(piece.name)]) }

    private func steps(toSubscription wanted: WantedPiece, in table: ResourceTable<BrokerSource>) -> [Step] {
        let key = key(wanted.piece, table)
        guard let source = table[key] else { return [Step("CreateSource", wanted.fields)] }
        var access = wanted.fieldsWithDefaultAccess
        access["Kind"] = nil
        let (update, isEqual) = update(access, to: wanted.fields, bus: source.bus, source.settings.object)
        return isEqual && wanted.describes(source.access, at: key, in: table) ? [] : [update]
    }

    /// Adds the bus and the settings of `fields` to an input, and says whether the source has them already.
    private func update(_ input: JSONObject, to fields: JSONObject, bus presentBus: String, _ present: JSONObject)
        -> (Step, isEqual: Bool)
    {
        let (bus, settings) = (fields["EventBusName"]?.string ?? "default", fields["Settings"]?.object ?? [:])
        var input = input
        input["EventBusName"] = .string(bus)
        input["Settings"] = .object(settings)
        input["ResetSettings"] = .array(present.members.filter { settings[$0.key] == nil }.map { .string($0.key) })
        let isEqual = presentBus == bus && isSame(JSONValue.object(present).text, JSONValue.object(settings).text)
        return (Step("UpdateSource", input), isEqual)
    }

    private func key<Record>(_ piece: Piece, _ table: ResourceTable<Record>) -> ResourceKey {
        table.key(piece.name, of: piece.account, region: piece.region)
    }
}
