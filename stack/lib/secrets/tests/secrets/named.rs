//! Secrets that nobody gave are found by their names.

use fencelab_secrets::fields::{FieldFinder, TextSyntax};
use fencelab_secrets::{MaskingReview, PLACEHOLDER, SecretMasker};

/// Checks that exactly the parts between `«` and `»` are masked.
fn check(syntax: TextSyntax, cases: &[&str]) {
    let mut wrong = Vec::new();
    for case in cases {
        let parts = case.split(['«', '»']).enumerate();
        let expected: String = parts.map(|(at, part)| if at % 2 == 1 { PLACEHOLDER } else { part }).collect();
        let text = case.replace(['«', '»'], "");
        let finder = FieldFinder::new(syntax);
        let mut masker = SecretMasker::default();
        masker.learn(text.as_bytes(), finder);
        let masked = masker.mask(&text, Some(finder));
        if masked != expected || masker.mask(&masked, Some(finder)) != masked {
            wrong.push(format!("{case:?} became {masked:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn header_fields() {
    check(
        TextSyntax::Data,
        &[
            "GET /a?pw=«x)y»&b=c HTTP/1.1\r\nAuthorization: Basic «bGFi»\r\nHost: x\r\n\r\n",
            "GET /a?b=c&access_token=«x» HTTP/1.1\r\nLocation: https://lab:«a@b»@h/?sid=«1234»\r\n",
            "X-Auth-Token: «a b;c»\r\nvmware-api-session-id: «0815»\r\n",
            "Set-Cookie: sid=«abc»; Path=/; Secure\r\ncookie: a=«1»; b=\"«2»\"; domain=x; port=5\r\n",
            "Authorization: Digest «username=\"lab\", response=\"12\"»\r\n",
            "Authorization: Basic «bGFiOmNhbHZpbg==»\r\nX: «calvin»\r\n",
            "WWW-Authenticate: Basic realm=\"x\"\r\nAccess-Control-Allow-Credentials: true\r\n",
        ],
    );
}

#[test]
fn a_password_after_a_user() {
    check(
        TextSyntax::Data,
        &[
            "GET /a?login=p:admin:«Wal:nut7»&port=uu0u HTTP/1.1\r\n",
            r#"{"user": "admin:«Walnut7»", "plug": 3}"#,
            r#"{"user": "https://example.org/users/3", "login": "admin:2"}"#,
        ],
    );
}

#[test]
fn json() {
    check(
        TextSyntax::Data,
        &[
            r#"{"UserName": "lab", "Password" : "«a\"b»", "Size": 3}"#,
            "{\"Password\"\n:\n  \"«a»\"}",
            r#"{"Password":["«a»","«b»"],"x":"y"}"#,
            r#"{"password":{"old":"«a»","new":"«b»","type":"string"},"auth":{"user":"lab","pw":["«c»"]}}"#,
            r#"{"SNMP":{"CommunityStrings":[{"AccessMode":"Full","CommunityString":"«a»"}]}}"#,
            r#"{"session_key":"«7f3c9a51»","location":"/s/«7f3c9a51»","Admin Password (new)":"«x»"}"#,
            r#"[{"name":"pw","value":"«a»"},{"name":"outlet","value":"3"},{"Value":"«b»","Key":"token"}]"#,
            r#"{"method":"login","params":["lab","«a»"],"id":1}"#,
            r#"{'password': '«a»', pw: "«b»", "pass\u0077ord": "«c»"}"#,
            r#"{"Password": null, "PasswordExpired": false, "MinPasswordLength": 8, "key": "outlet3", "value": "off"}"#,
            r#"{"key":"org-root/ls-node001/power","other":{"key":"«Zm9v/YmFy+7Qx»"}}"#,
            r##"{"#Bios.ChangePassword":{"target":"/x"},"Session":{"@odata.id":"/redfish/v1/S"},"auth":"basic"}"##,
        ],
    );
    assert_eq!(
        SecretMasker::default().mask(r#"{"pin":4711}"#, Some(FieldFinder::new(TextSyntax::Data))),
        r#"{"pin":"********"}"#
    );
}

#[test]
fn xml() {
    check(
        TextSyntax::Data,
        &[
            r#"<LOGIN USER_LOGIN="adm" PASSWORD = "«x<y\»"><a b="c"/></LOGIN>"#,
            r#"<MOD_USER><PASSWORD value="«a»"/><ADMIN_PRIV value="Y"/></MOD_USER>"#,
            "<vim:password xsi:type=\"xsd:string\">«a&amp;b»</vim:password><b>c</b>",
            "<login><password>\n<![CDATA[«a</b>»]]></password></login>",
            r#"{"hint":"send <user> and <password>"}"#,
            "<aaaLogin inName='a' inPassword='«b»' /><x outCookie=\"«c»\"/><password/><p>x</p>",
            "<member><name>password</name>\n<value><string>«a»</string></value></member>",
            "<methodName>session.login_with_password</methodName><params><param><value><string>lab</string></value></param>\
             <param><value>«a»</value></param><param><value>1.0</value></param></params>",
            r#"<input value="«a»" type="password"><input name="outlet" value="3">"#,
            "<session><id>«7f3c9a51»</id><power>on</power></session>",
            "<k>-----BEGIN EC PRIVATE KEY-----\n«abc\ndef»\n-----END EC PRIVATE KEY-----</k>",
        ],
    );
}

#[test]
fn forms_and_nested_formats() {
    check(
        TextSyntax::Data,
        &[
            "pw=«Walnut77»",
            "username=lab&password=«a%26b) ;\"c»&realm=pam&pass=&x=1",
            "password=«\"a\"b»&x=1",
            "user%5Bpassword%5D=«a%26b»&key=«Walnut77»",
            "--b\r\nContent-Disposition: form-data; name=\"pw\"\r\nContent-Type: text/plain\r\n\r\n«a\r\nb»\r\n--b\r\n\
             Content-Disposition: form-data; name=outlet\r\n\r\n3\r\n--b--\r\n",
            "data=%7B%22password%22%3A+%22«a%5C%22b»%22%7D&x=1",
            "data=%7B%22password%22%3A%22«a%5C%22b»%22%7D&x=1",
            r#"{"body":"{\"pw\":\"«a\\\"b»\"}","form":"a=b&pw=«c»","xml":"<a pw=\"«d»\"/>"}"#,
            "<a>&lt;password&gt;«a&amp;amp;b»&lt;/password&gt;</a><b>{&quot;token&quot;:&quot;«c»&quot;}</b>",
            "x=«eyJwYXNzd29yZCI6ImEifQ==»&y=1",
            "assertion=«e30.e30.c2lnbmVk»&client_assertion=«e30.e30.b3RoZXI»&client_assertion_type=urn%3Aietf",
            "pw=«Wal+nut%26»&echo=«Wal%20nut%26»",
        ],
    );
}

#[test]
fn scripts_and_consoles_keep_their_words() {
    check(
        TextSyntax::Code,
        &[
            "var password = this.value; this.go('?pw=«a»'); token=\"«7f3c9a51»\"; t={password:\"«Password»\"}; Password",
        ],
    );
    check(
        TextSyntax::Console,
        &["Password: Welcome\r\n> set user1 password=«Walnut77» name=x\r\n«Walnut77»"],
    );
}

#[test]
fn the_order_after_a_password_stays() {
    check(
        TextSyntax::Data,
        &[
            "GET /set.cmd?user=admin+pass=«Zk7mQ9vx»+cmd=setpower+p61=0 HTTP/1.1\r\n",
            "pass=«Zk7mQ9vx»;cmd=off",
            "pw=«ab+cd==»&token=«ab+cd=»&pass=«a+b;c»&secret=«a+b%3Dc»",
            r#"stdin: "action=off\npassword=«Zk7mQ9vx»\nplug=3\n" 'pw=«a»\r\nDone'"#,
            r#""\"password=«Zk7mQ9vx»\\nplug=3\"""#,
            r"set password=«ab\ncd» now",
            "pin=3&pin4=on&gpio_pin=17&pin=«4711»&pin_password=«1»",
        ],
    );
}

#[test]
fn settings_are_not_masked_elsewhere() {
    check(
        TextSyntax::Data,
        &[
            r#"{"Security.1.PasswordRequireSymbols":"Enabled","State":"Enabled","Password":"«Enabled»"}"#,
            r#"{"CredentialBootstrapping":{"RoleId":"Administrator","Site":"«Datacenter-West»"},"x":"/Datacenter-West"}"#,
            r#"{"credentials":{"bmc":"«Zk7mQ9vx»"},"x":"«Zk7mQ9vx»"}"#,
            "Set-Cookie: start=«outlets.htm»\r\nCookie: a=«rack-12»; b=«7f3c9a51»\r\nLocation: /outlets.htm/rack-12/«7f3c9a51»\r\n",
            "Cookie: sid=«walnut-7»\r\nLocation: /«walnut-7»\r\n",
        ],
    );
    check(
        TextSyntax::Log,
        &["sudo: PWD=/var/lib/pacemaker ; PWD=«Walnut77» ; secret=«/var/lib» in /var/lib/pacemaker"],
    );
}

#[test]
fn html_forms() {
    for syntax in [TextSyntax::Code, TextSyntax::Data] {
        check(
            syntax,
            &[
                "<input type=password name=pwd value=«Hq4»><input name=outlet value=3>",
                r#"<input type="text" name="community" value=«a&b»/><INPUT VALUE=«c» NAME=PW>"#,
                "<textarea rows=1 name=\"password\">\n«a<b>c»\n</textarea><textarea name=note>d</textarea>",
                r#"<param name="password">«a»</param><a name="password">Help</a><td id="password">Password</td>"#,
                "<input name=password> Remember me",
            ],
        );
    }
}

#[test]
fn commands_that_take_the_name_as_an_argument() {
    check(
        TextSyntax::Log,
        &[
            "x: crm_resource -r f --set-parameter passwd --parameter-value «Old3rSecret» --force",
            "x: crm_resource -r f --parameter-value=«a» --set-parameter=passwd",
            "x: crm_resource -r f -p passwd -v '«a b»'\nx: crm_resource -r f -p ip -v host",
            "x: crm_attribute --name password --update «a»",
        ],
    );
}

#[test]
fn the_review_names_no_value() {
    let mut review = MaskingReview::default();
    review.add_text("line 2", b"pw=********&x=********&y=7f3c9a51e2d84b06a1c5d7e9", TextSyntax::Data);
    review.add_text("line 3", b"Read community: Walnut77\r\nPassword: wrong password", TextSyntax::Console);
    assert_eq!(
        review.lines(),
        [
            "masked: pw (1), typed or known secrets (1)",
            "may still be a secret, so check it before you share the file: a long random text (line 2), the value of `community` \
             (line 3)"
        ]
    );
}

#[test]
fn a_secret_may_follow_its_name_after_a_blank() {
    check(
        TextSyntax::Console,
        &[
            "snmp-server community «Kestrel4ward» rw\r\n",
            "set user oper password «Kestrel4ward»\r\noff 3\r\n",
            "racadm set iDRAC.Users.3.Password «Kestrel4ward»",
            "user -n oper -pw «Kestrel4ward» -e enable",
            "Set community ..... «Kestrel4ward»\r\nWrite community: «Walnut77»\r\nCommunity Name : «Hazel_nut»",
            "username oper password 7 «0822455D0A16»\r\nsecret sha256 \"«two words1»\"\r\nAPI key «Zk7mQ9vx»",
            "Password incorrect\r\nPassword: AP7900\r\npassword for node12:\r\npassword\r\nnode12\r\npassword <new_value>",
            "pw outlet3 off\r\npassword plug=3\r\nPress any key pdu-1>\r\npassword length 123456",
        ],
    );
}

#[test]
fn the_review_lists_a_word_after_the_name_of_a_secret() {
    let is_listed = |line: &str| {
        let mut review = MaskingReview::default();
        review.add_text("line 2", line.as_bytes(), TextSyntax::Console);
        review.lines().iter().any(|line| line.contains("may still be a secret"))
    };
    for line in
        ["snmp-server community private rw", "set password admin Walnut77", "pw Walnut77", "password 481516"]
    {
        assert!(is_listed(line), "{line}");
    }
    for line in [
        "Password incorrect.",
        "Password changed",
        "community ******** rw",
        "password for node12",
        "password ******** node12",
    ] {
        assert!(!is_listed(line), "{line}");
    }
}

#[test]
fn an_order_under_the_name_of_a_token_stays() {
    check(TextSyntax::Data, &["key=reboot&outlet=3", "power_key=off&st2=closed&ST2=«Zk7mQ9vx»"]);
}

#[test]
fn a_session_in_a_redirect_becomes_known() {
    for (status, part, is_masked) in [
        (303, "uXfKb-aEKZloM5mXKqZlBg", true),
        (303, "GetOutletOnOffState", false),
        (303, "4c4c4544-0042-3510-8051-b4c04f4d3232", false),
        (201, "uXfKb-aEKZloM5mXKqZlBg", false),
    ] {
        let mut masker = SecretMasker::default();
        let answer = format!("HTTP/1.1 {status} x\r\nLocation: /NMC/{part}/home.htm\r\n\r\n");
        fencelab_secrets::http::learn(&mut masker, answer.as_bytes());
        assert_eq!(
            masker.mask(&format!("/NMC/{part}/off"), None) == "/NMC/********/off",
            is_masked,
            "{part}"
        );
    }
}
