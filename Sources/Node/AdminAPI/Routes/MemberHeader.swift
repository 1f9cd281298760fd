import SansIO

/// The response header in which a member of a cell names itself as `CELL/NODE`, also if it has relayed the request.
package enum MemberHeader {
    package static let name: String = "x-busbar-member"

    /// A reply that adds the header.
    package final class Reply: HTTPReply {
        private let base: any HTTPReply
        private let member: String

        package init(_ base: any HTTPReply, member: String) { (self.base, self.member) = (base, member) }

        package func send(_ response: HTTPResponse) {
            var response = response
            response.headers.append(HTTPField(MemberHeader.name, member))
            base.send(response)
        }

        package var onCancel: (() -> Void)? {
            get { base.onCancel }
            set { base.onCancel = newValue }
        }

        package var onClientEnd: (() -> Void)? {
            get { base.onClientEnd }
            set { base.onClientEnd = newValue }
        }

        package var carrier: (any HTTPConnection)? { base.carrier }
    }
}
