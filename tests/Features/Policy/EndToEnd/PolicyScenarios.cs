using Fabric.Policy;
using static Fabric.EndToEnd.PolicyWords;

namespace Fabric.EndToEnd;

/// <summary>What NetworkPolicies say, and who then reaches whom.</summary>
public static class PolicyScenarios
{
    private const string A = "podSelector: { matchLabels: { pod: a } }";

    public static PolicyScenario[] Isolation { get; } =
    [
        new("a policy without rules closes its pods", Rules("{ podSelector: {} }", "to x/*: none")),
        new("an empty list of rules is the same", Rules("{ podSelector: {}, ingress: [] }", "to x/*: none")),
        new("isolated pods may begin connections and get the replies", Rules($"{{ {A}, policyTypes: [Ingress] }}", "to x/a: none")),
        new("egress alone leaves ingress open", Rules("{ podSelector: {}, policyTypes: [Egress] }", "from x/*: none")),
        new("both directions", Rules("{ podSelector: {}, policyTypes: [Ingress, Egress] }", "to x/*: none; from x/*: none")),
        new("without types an empty egress isolates ingress only", Rules("{ podSelector: {}, egress: [] }", "to x/*: none")),
        new("without types a rule for egress isolates both", Rules($"{{ {A}, egress: [{{}}] }}", "to x/a: none")),
        new("an empty rule allows all", Rules("{ podSelector: {}, ingress: [{}] }", "")),
        new("an empty rule for egress too", Rules("{ podSelector: {}, policyTypes: [Egress], egress: [{}] }", "")),
        new("a policy that selects nobody does nothing", Rules("{ podSelector: { matchLabels: { pod: none } } }", "")),
        new("what one policy allows another does not take back", Policies("", ("x", "{ podSelector: {} }"), ("x", "{ podSelector: {}, ingress: [{}] }"))),
        new("a policy is about its own namespace", Policies("to y/*: none", ("y", "{ podSelector: {} }"))),
        new("an empty list of peers is everyone", Rules($"{{ {A}, ingress: [{{ from: [], ports: [{{ port: 80 }}] }}] }}", "to x/a: * tcp/80")),
        new("an empty list of ports is every port", Rules($"{{ {A}, ingress: [{{ ports: [], from: [{{ podSelector: {{}} }}] }}] }}", "to x/a: x/*")),
    ];

    public static PolicyScenario[] Peers { get; } =
    [
        From("pods of the own namespace", "{ podSelector: { matchLabels: { pod: b } } }", "x/b"),
        From("all pods of the own namespace", "{ podSelector: {} }", "x/*"),
        From("a namespace", "{ namespaceSelector: { matchLabels: { ns: y } } }", "y/*"),
        From("all namespaces", "{ namespaceSelector: {} }", "*"),
        From("pods of a namespace", "{ namespaceSelector: { matchLabels: { ns: y } }, podSelector: { matchLabels: { pod: b } } }", "y/b"),
        From("pods of all namespaces", "{ namespaceSelector: {}, podSelector: { matchLabels: { pod: c } } }", "*/c"),
        From("a namespace or pods", "{ namespaceSelector: { matchLabels: { ns: y } } }, { podSelector: { matchLabels: { pod: b } } }", "y/*, x/b"),
        From("a namespace by its name", "{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: z } } }", "z/*"),
        From("In", "{ podSelector: { matchExpressions: [{ key: pod, operator: In, values: [b, c] }] } }", "x/b, x/c"),
        From("NotIn", "{ podSelector: { matchExpressions: [{ key: pod, operator: NotIn, values: [b] }] } }", "x/c"),
        From("NotIn of a label that nobody has", "{ podSelector: { matchExpressions: [{ key: tier, operator: NotIn, values: [b] }] } }", "x/*"),
        From("Exists", "{ namespaceSelector: { matchExpressions: [{ key: ns, operator: Exists }] } }", "*"),
        From("DoesNotExist", "{ podSelector: { matchExpressions: [{ key: pod, operator: DoesNotExist }] } }", "none"),
        From("labels and expressions together",
            "{ namespaceSelector: { matchLabels: { ns: z }, matchExpressions: [{ key: ns, operator: NotIn, values: [z] }] } }", "none"),
        From("addresses", "{ ipBlock: { cidr: $x/b/32 } }, { ipBlock: { cidr: $x/b.6/128 } }", "x/b"),
        From("a block without some addresses",
            "{ ipBlock: { cidr: 10.244.0.0/16, except: [$y/b/32, $z/c/32] } }, { ipBlock: { cidr: 'fd00:10:244::/48', except: [$y/b.6/128, $z/c.6/128] } }",
            "x/*, y/a, y/c, z/a, z/b"),
        From("an exception limits its own block only",
            "{ ipBlock: { cidr: 10.244.0.0/16, except: [$y/b/32] } }, { ipBlock: { cidr: 'fd00:10:244::/48', except: [$y/b.6/128] } }, "
            + "{ namespaceSelector: { matchLabels: { ns: y } } }", "*"),
        new("two rules add up", Rules(
            $"{{ {A}, ingress: [{{ from: [{{ podSelector: {{ matchLabels: {{ pod: b }} }} }}] }}, "
            + "{ from: [{ namespaceSelector: { matchLabels: { ns: z } } }] }] }",
            "to x/a: x/b, z/*")),
        new("two policies add up", Policies("to x/a: x/b, z/*; to x/b: z/*; to x/c: z/*",
            ("x", $"{{ {A}, ingress: [{{ from: [{{ podSelector: {{ matchLabels: {{ pod: b }} }} }}] }}] }}"),
            ("x", "{ podSelector: {}, ingress: [{ from: [{ namespaceSelector: { matchLabels: { ns: z } } }] }] }"))),
    ];

    public static PolicyScenario[] Ports { get; } =
    [
        OnPorts("a port", "{ port: 80, protocol: TCP }", "* tcp/80"),
        OnPorts("the protocol is TCP if none is given", "{ port: 81 }", "* tcp/81"),
        OnPorts("a protocol without a port", "{ protocol: UDP }", "* udp/80 udp/81"),
        OnPorts("two ports", "{ port: 80 }, { port: 81, protocol: UDP }", "* tcp/80 udp/81"),
        OnPorts("a range", "{ port: 79, endPort: 80 }", "* tcp/80"),
        OnPorts("a wide range", "{ port: 1, endPort: 65535, protocol: UDP }", "* udp/80 udp/81"),
        OnPorts("a name", "{ port: serve-81-tcp }", "* tcp/81"),
        OnPorts("a name of a UDP port", "{ port: serve-80-udp, protocol: UDP }", "* udp/80"),
        OnPorts("a name with the wrong protocol", "{ port: serve-80-udp }", "none"),
        OnPorts("a name that no container has", "{ port: nobody }", "none"),
        new("a name means each pod's own port", Rules("{ podSelector: {}, ingress: [{ ports: [{ port: web }] }] }",
            "to x/a: * tcp/80; to x/b: * tcp/80; to x/c: * tcp/81")),
        new("ports and peers of one rule belong together", Rules(
            $"{{ {A}, ingress: [{{ ports: [{{ port: 80 }}], from: [{{ podSelector: {{ matchLabels: {{ pod: b }} }} }}] }}, "
            + "{ ports: [{ port: 81 }], from: [{ podSelector: { matchLabels: { pod: c } } }] }] }",
            "to x/a: x/b tcp/80, x/c tcp/81")),
        new("a block's ports count too", Rules($"{{ {A}, ingress: [{{ ports: [{{ port: 80 }}], "
            + "from: [{ ipBlock: { cidr: $x/b/32 } }, { ipBlock: { cidr: $x/b.6/128 } }] }] }", "to x/a: x/b tcp/80")),
    ];

    public static PolicyScenario[] Egress { get; } =
    [
        To("pods of the own namespace", "to: [{ podSelector: { matchLabels: { pod: b } } }]", "x/b"),
        To("a namespace", "to: [{ namespaceSelector: { matchLabels: { ns: y } } }]", "y/*"),
        To("pods of a namespace", "to: [{ namespaceSelector: { matchLabels: { ns: y } }, podSelector: { matchLabels: { pod: b } } }]", "y/b"),
        To("a port", "ports: [{ port: 80 }]", "* tcp/80"),
        To("a range", "ports: [{ port: 80, endPort: 81, protocol: UDP }]", "* udp/80 udp/81"),
        To("addresses", "to: [{ ipBlock: { cidr: $y/b/32 } }, { ipBlock: { cidr: $y/b.6/128 } }]", "y/b"),
        To("a name means each destination's own port", "to: [{ namespaceSelector: { matchLabels: { ns: y } } }], ports: [{ port: web }]",
            "y/a tcp/80, y/b tcp/80, y/c tcp/81"),
        new("both ends must allow a connection", Policies("from x/a: y/b; to y/b: x/b",
            ("x", $"{{ {A}, policyTypes: [Egress], egress: [{{ to: [{PodB("y")}] }}] }}"),
            ("y", $"{{ podSelector: {{ matchLabels: {{ pod: b }} }}, ingress: [{{ from: [{PodB("x")}] }}] }}"))),
        new("one end's allowance is not the other's", Policies("to y/*: none; from x/*: *",
            ("x", "{ podSelector: {}, policyTypes: [Egress], egress: [{}] }"), ("y", "{ podSelector: {} }"))),
    ];

    public static PolicyScenario[] Changes { get; } =
    [
        new("a peer's labels", From("", "{ podSelector: { matchLabels: { pod: b } } }", "x/b").Steps[0],
            Then(lab => lab.LabelPodAsync("x/c", "b"), "to x/a: x/b, x/c"), Then(lab => lab.LabelPodAsync("x/b", "other"), "to x/a: x/c")),
        new("a selected pod's labels", Rules($"{{ {A} }}", "to x/a: none"),
            Then(lab => lab.LabelPodAsync("x/b", "a"), "to x/a: none; to x/b: none"), Then(lab => lab.LabelPodAsync("x/a", "b"), "to x/b: none")),
        new("a namespace's labels", From("", "{ namespaceSelector: { matchLabels: { ns: y } } }", "y/*").Steps[0],
            Then(lab => lab.LabelNamespaceAsync("z", "y"), "to x/a: y/*, z/*"), Then(lab => lab.LabelNamespaceAsync("y", "other"), "to x/a: z/*")),
        new("a policy's rules", OnPorts("", "{ port: 80 }", "* tcp/80").Steps[0], OnPorts("", "{ port: 81 }", "* tcp/81").Steps[0],
            From("", "{ podSelector: {} }", "x/*").Steps[0]),
        new("a policy's pods", Rules($"{{ {A} }}", "to x/a: none"), Rules("{ podSelector: { matchLabels: { pod: b } } }", "to x/b: none")),
        new("a policy is deleted", Rules("{ podSelector: {} }", "to x/*: none"),
            Then(lab => lab.Api.DeleteAsync(NetworkPolicyObject.Resource, "x", "it", null, default), "")),
    ];

    public static PolicyScenario[] ClusterWide { get; } =
    [
        new("a namespace can't allow what the cluster denies",
            ClusterRules("to x/*: x/*, z/*", Admin(10, "ingress: [{ action: Deny, from: [{ namespaces: { matchLabels: { ns: y } } }] }]")),
            Rules("{ podSelector: {}, ingress: [{}] }", "to x/*: x/*, z/*")),
        new("nor deny what the cluster accepts",
            ClusterRules("", Admin(10, "ingress: [{ action: Accept, from: [{ namespaces: { matchLabels: { ns: y } } }] }]")),
            Rules("{ podSelector: {} }", "to x/*: y/*")),
        new("Pass leaves it to the namespace", ClusterRules("to x/*: x/*, y/b, z/*", Admin(10,
                "ingress: [{ action: Pass, from: [{ pods: { namespaceSelector: { matchLabels: { ns: y } }, podSelector: { matchLabels: { pod: b } } } }] }, "
                + "{ action: Deny, from: [{ namespaces: { matchLabels: { ns: y } } }] }]")),
            Rules($"{{ {A} }}", "to x/a: none; to x/b: x/*, y/b, z/*; to x/c: x/*, y/b, z/*")),
        new("the smaller priority decides", ClusterRules("to x/*: y/*, x/*",
            Admin(20, "ingress: [{ action: Deny, from: [{ namespaces: {} }] }]"),
            Admin(10, "ingress: [{ action: Accept, from: [{ namespaces: { matchExpressions: [{ key: ns, operator: In, values: [x, y] }] } }] }]"))),
        new("the baseline holds for what no NetworkPolicy isolates", ClusterRules("to x/*: none",
                "{ tier: Baseline, priority: 0, subject: { namespaces: { matchLabels: { ns: x } } }, "
                + "ingress: [{ action: Deny, from: [{ namespaces: {} }] }] }"),
            From("", "{ podSelector: { matchLabels: { pod: b } } }", "x/b; to x/b: none; to x/c: none").Steps[0]),
        new("egress to addresses", ClusterRules("from x/*: x/*, y/a, y/c, z/*",
            Admin(10, "egress: [{ action: Deny, to: [{ networks: [$y/b/32, '$y/b.6/128'] }] }]"))),
        new("ports", ClusterRules("to x/*: * tcp/81 udp/80 udp/81",
            Admin(10, "ingress: [{ action: Deny, from: [{ namespaces: {} }], protocols: [{ tcp: { destinationPort: { number: 80 } } }] }]"))),
    ];

    public static PolicyScenario[] All { get; } = [.. Isolation, .. Peers, .. Ports, .. Egress, .. Changes, .. ClusterWide];

    private static string PodB(string ns) => $"{{ namespaceSelector: {{ matchLabels: {{ ns: {ns} }} }}, podSelector: {{ matchLabels: {{ pod: b }} }} }}";

    private static string Admin(int priority, string rules) =>
        $"{{ tier: Admin, priority: {priority}, subject: {{ namespaces: {{ matchLabels: {{ ns: x }} }} }}, {rules} }}";

    private static PolicyScenario From(string name, string peers, string reached) =>
        new($"from {name}", Rules($"{{ {A}, ingress: [{{ from: [{peers}] }}] }}", $"to x/a: {reached}"));

    private static PolicyScenario OnPorts(string name, string ports, string reached) =>
        new($"on {name}", Rules($"{{ {A}, ingress: [{{ ports: [{ports}] }}] }}", $"to x/a: {reached}"));

    private static PolicyScenario To(string name, string rule, string reached) =>
        new($"to {name}", Rules($"{{ {A}, policyTypes: [Egress], egress: [{{ {rule} }}] }}", $"from x/a: {reached}"));
}
