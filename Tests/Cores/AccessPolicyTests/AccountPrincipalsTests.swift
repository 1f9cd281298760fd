import AccessPolicy
import Testing

@Suite("AccountPrincipalsTests")
struct AccountPrincipalsTests {
    @Test(arguments: [
        #"{"Statement": {"Principal": {"AWS": "ID"}, "Condition": {"StringEquals": {"AWS": "111122223333"}}}}"#,
        #"{"Statement":[{"Sid":"111122223333","NotPrincipal":{"AWS":["*", "ID","ID"]}},{"Principal":{"AWS":"ID"}}]}"#,
        #"{"Statement":[{"Principal":{"Service":"111122223333","AWS":"1111"}},{"Principal":"*"}]}"#, "{", "",
    ])
    func onlyPrincipalsChange(_ form: String) {
        let parts = form.split(separator: "ID", omittingEmptySubsequences: false)
        let expected = parts.joined(separator: "arn:aws-cn:iam::111122223333:root")
        #expect(
            AccountPrincipals.expanded(in: parts.joined(separator: "111122223333"), partition: "aws-cn") == expected
        )
        #expect(AccountPrincipals.expanded(in: expected, partition: "aws-cn") == expected)
    }
}
