import EventModel
import SansIO
import TemplateTree

extension TemplateNode {
    var isNull: Bool { content == .scalar(.null) }

    /// The name and argument of an intrinsic function. `Ref` beside other keys is ordinary data.
    var call: Member? {
        guard let members else { return nil }
        if members.count == 1, members[0].key == "Ref" { return members[0] }
        return members.first { $0.key.hasBytePrefix("Fn::") }
    }
}

extension TemplateNode.Member {
    /// Whether it stands for other members, which only AWS can fill in.
    var isMacro: Bool { key == "Fn::Transform" || key.hasBytePrefix("Fn::ForEach") }
}
