namespace Fabric.CommandLine;

/// <summary>The kinds of names that an argument or an option accepts.</summary>
[Flags]
public enum NameKinds
{
    None = 0,
    Pod = 1,
    Workload = 2,
    Service = 4,
    Node = 8,
    Address = 16,

    /// <summary>A DNS name or a URL.</summary>
    Domain = 32,

    /// <summary>The name may end with <c>:PORT</c>.</summary>
    Port = 64,

    Pods = Pod | Workload,
    Source = Pods | Node | Address,
    Target = Source | Service | Domain | Port,
}

/// <summary>Describes kinds of names in help and in errors.</summary>
public static class NameKindsText
{
    private static readonly (NameKinds Kind, string Noun, string? Example)[] s_forms =
    [
        (NameKinds.Pod, "a pod", "shop/web-0"), (NameKinds.Workload, "a workload", "deploy/web"), (NameKinds.Service, "a Service", "svc/db"),
        (NameKinds.Node, "a node", "node/NAME"), (NameKinds.Address, "an address", null), (NameKinds.Domain, "a DNS name", null),
        (NameKinds.Domain, "a URL", null),
    ];

    /// <summary>As in "a pod (shop/web-0), a workload (deploy/web) or an address".</summary>
    /// <param name="others">What the command accepts besides, such as "a container's id".</param>
    public static string Describe(this NameKinds kinds, params IEnumerable<string> others)
    {
        string[] forms =
        [
            .. s_forms.Where(form => kinds.HasFlag(form.Kind)).Select(form => form.Example is null ? form.Noun : $"{form.Noun} ({form.Example})"), .. others,
        ];
        return forms is [.. var first, var last] and { Length: > 1 } ? $"{string.Join(", ", first)} or {last}" : forms[0];
    }

    /// <summary>As in "a Service".</summary>
    internal static string Noun(this NameKinds kind) => s_forms.First(form => kind.HasFlag(form.Kind)).Noun;
}
