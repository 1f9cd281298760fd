import AWSWire
import EventModel
import MemoryPorts
import Testing

/// What the declarations of iam, sts and kms show to policies, and the errors and pages of their dialects.
@Suite struct IdentityPipelineTests {
    private let scene = KeyScene()
    private var base: DenyScene { scene.base }
    private let denied = "explicit deny"
    private let admin = "arn:aws:iam::aws:policy/AdministratorAccess"

    private func deny(_ action: String, if condition: String) {
        base.deny("'Action':'\(action)','Resource':'*','Condition':{\(condition)}")
    }

    @Test func aChangeIsAuthorizedAfterTheChangesBeforeIt() {
        base.root("iam:CreateUser", "'UserName':'u'")
        base.deny(DenyScene.byTag)
        base.begin("iam:TagUser", "'UserName':'u','Tags':[{'Key':'env','Value':'prod'}]", asRoot: true) { _ in }
        #expect(base.error("iam:DeleteUser", "'UserName':'u'").contains(denied))
    }

    @Test(arguments: ["aws", "aws-cn"]) func policiesSeeThePolicyAndTheBoundary(partition: String) {
        let written = admin.replacing("arn:aws:", with: "arn:\(partition):")
        base.root("iam:CreateUser", "'UserName':'u','PermissionsBoundary':'\(admin)'")
        base.root("iam:CreateUser", "'UserName':'free'")
        deny("iam:*", if: "'ArnEquals':{'iam:PermissionsBoundary':'\(written)'}")
        #expect(base.error("iam:DeleteUserPermissionsBoundary", "'UserName':'u'").contains(denied))
        for (name, user) in [("CreateUser", "new"), ("PutUserPermissionsBoundary", "free")] {
            #expect(base.error("iam:\(name)", "'UserName':'\(user)','PermissionsBoundary':'\(admin)'").contains(denied))
        }
        #expect(base.error("iam:AttachUserPolicy", "'UserName':'free','PolicyArn':'\(admin)'") == "")
        deny("iam:*", if: "'ArnEquals':{'iam:PolicyARN':'\(written)'}")
        #expect(base.error("iam:DetachUserPolicy", "'UserName':'free','PolicyArn':'\(admin)'").contains(denied))
    }

    @Test func tagsNeedTheirActionAndShowTheSpellingThatTheyReplace() {
        let tagged = "'UserName':'u','Tags':[{'Key':'Env','Value':'v'}]"
        base.deny("'Action':'iam:TagUser','Resource':'*'")
        #expect(base.error("iam:CreateUser", tagged).contains("iam:TagUser"))
        base.root("iam:CreateUser", tagged)
        deny("iam:*", if: "'ForAnyValue:StringEquals':{'aws:TagKeys':'Env'}")
        #expect(base.error("iam:UntagUser", "'UserName':'u','TagKeys':['ENV']").contains(denied))
        #expect(base.error("iam:TagUser", tagged.replacing("Env", with: "env")).contains(denied))
        #expect(base.error("iam:UntagUser", "'UserName':'u','TagKeys':['other']") == "")
    }

    @Test func eachServiceKeepsItsErrorCodes() {
        let repeated = "'Tags':[{'Key':'k','Value':''},{'Key':'K','Value':''}]"
        let many = (0...50).map { "{'TagKey':'k\($0)','TagValue':''}" }.joined(separator: ",")
        for (name, fields, code) in [
            ("iam:CreateUser", "'UserName':'u',\(repeated)", "InvalidInput"),
            ("iam:TagUser", "'UserName':'u'", "ValidationError"), ("iam:GetUser", "'UserName':'u'", "NoSuchEntity"),
            ("iam:AttachUserPolicy", "'UserName':'u'", "ValidationError"),
            ("iam:AttachUserPolicy", "'UserName':'u','PolicyArn':'\(scene.key)'", "InvalidInput"),
            ("iam:ListUsers", "'Marker':'x'", "InvalidInput"), ("iam:ListUsers", "'MaxItems':0", "ValidationError"),
            ("iam:GetUser", "", ""), ("iam:CreateAccessKey", "", "UnmodifiableEntity"),
            ("sts:AssumeRole", "'RoleArn':'\(base.role)','RoleSessionName':'job',\(repeated)", "InvalidParameterValue"),
            ("kms:CreateKey", "'Tags':[\(many)]", "TagException"),
        ] {
            #expect(scene.code(name, fields) == code, "\(name) \(fields)")
        }
        base.deny("'Action':'iam:*','Resource':'*'")
        #expect(scene.code("iam:GetUser", "'UserName':'u'", asRoot: false) == "AccessDenied")
    }

    @Test func aPageOfEntitiesSpansTheirKinds() {
        for noun in ["User", "Group"] {
            base.root("iam:Create\(noun)", "'\(noun)Name':'e'")
            base.root("iam:Attach\(noun)Policy", "'\(noun)Name':'e','PolicyArn':'\(admin)'")
        }
        let fields = "'PolicyArn':'\(admin)','MaxItems':1"
        let first = base.root("iam:ListEntitiesForPolicy", fields)
        let second = base.root("iam:ListEntitiesForPolicy", "\(fields),'Marker':'\(first["Marker"]?.string ?? "")'")
        let counts = [first, second].map { page in ["PolicyGroups", "PolicyUsers"].map { page[$0]?.array?.count } }
        #expect(counts == [[1, 0], [0, 1]] && first["IsTruncated"] == true && second["IsTruncated"] == false)
    }

    @Test func policiesSeeTheAliasBothSidesAndTheNewKey() {
        base.root("kms:CreateAlias", "'AliasName':'alias/k','TargetKeyId':'\(scene.key)'")
        deny("kms:*", if: "'StringEquals':{'kms:RequestAlias':'alias/k'}")
        #expect(base.error("kms:DescribeKey", "'KeyId':'alias/k'").contains(denied))
        #expect(base.error("kms:DescribeKey", "'KeyId':'\(scene.key)'") == "")
        let blob = scene.kms("Encrypt", "'Plaintext':'AAAA'")["CiphertextBlob"]?.string ?? ""
        for action in ["kms:ReEncryptFrom", "kms:ReEncryptTo"] {
            deny(action, if: "'Bool':{'kms:ReEncryptOnSameKey':'false'}")
            let move = { (key: String) in
                base.error("kms:ReEncrypt", "'CiphertextBlob':'\(blob)','DestinationKeyId':'\(key)'")
            }
            #expect(move(scene.key) == "" && move(scene.newKey()).contains(action))
        }
        deny("kms:TagResource", if: "'Bool':{'kms:BypassPolicyLockoutSafetyCheck':'true'}")
        let tags = "'Tags':[{'TagKey':'k','TagValue':'v'}]"
        #expect(base.error("kms:CreateKey", tags) == "")
        #expect(base.error("kms:CreateKey", "\(tags),'BypassPolicyLockoutSafetyCheck':true").contains(denied))
    }
}
