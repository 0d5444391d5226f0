using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cluster.Kubernetes;

/// <summary>Reads EgressAddress objects. If a field can't be read, the fault names its path.</summary>
/// <remarks>The API server has checked what a schema can express, but an older schema may have let other values pass.</remarks>
internal static partial class EgressAddressReader
{
    /// <returns>The pools and families are not known here.</returns>
    public static ClaimSighting Read(EgressAddressObject egress)
    {
        var (meta, spec) = (egress.Metadata, egress.Spec ?? new EgressAddressSpec());
        var (wished, pods, fault) = (ImmutableArray<IpAddress>.Empty, (string?)null, (string?)null);
        try
        {
            wished = Addresses(spec.Addresses ?? []);
            pods = Pods(spec);
        }
        catch (FormatException e)
        {
            fault = e.Message;
        }
        return new ClaimSighting(new ObjectRef(EgressAddressObject.Resource.Kind, "", meta.Name!, meta.Uid!, meta.ResourceVersion!), [],
            [.. (egress.Status?.Addresses ?? []).Select(Parse).OfType<IpAddress>()], [])
        {
            IsFabrics = true,
            Wished = wished,
            Fault = fault,
            Egress = new EgressAsk(meta.Generation ?? 0, pods),
        };
    }

    private static ImmutableArray<IpAddress> Addresses(ImmutableArray<string> texts)
    {
        var addresses = ImmutableArray.CreateBuilder<IpAddress>();
        foreach (var (index, text) in texts.Index())
        {
            if (Parse(text) is not { } address)
                throw new FormatException(string.Create(CultureInfo.InvariantCulture, $"spec.addresses[{index}] must be an address, not '{text}'"));
            if (addresses.Any(a => a.IsV6 == address.IsV6))
                throw new FormatException($"spec.addresses must have at most one {address.Family} address, not {string.Join(" and ", texts)}");
            addresses.Add(address);
        }
        return addresses.ToImmutable();
    }

    /// <summary>As the sets of policies are written, whose reader the nodes use.</summary>
    private static string Pods(EgressAddressSpec spec)
    {
        var namespaces = Labels(spec.NamespaceSelector
            ?? throw new FormatException("spec.namespaceSelector is missing: write {} for the pods of all namespaces"), "spec.namespaceSelector");
        var pods = Labels(spec.PodSelector ?? new ObjectSelector(), "spec.podSelector");
        return $"pods{(pods.Length > 0 ? $" {pods}" : "")}{(namespaces.Length > 0 ? $" in namespaces {namespaces}" : "")}";
    }

    private static string Labels(ObjectSelector selector, string path)
    {
        selector.Checked(path);
        return string.Join(',', (selector.MatchLabels ?? ImmutableSortedDictionary<string, string>.Empty).Select(l => One(path, l.Key, "In", [l.Value]))
            .Concat((selector.MatchExpressions ?? []).Select(e => One(path, e.Key ?? "", e.Operator!, e.Values ?? []))));
    }

    private static string One(string path, string key, string @operator, ImmutableArray<string> values)
    {
        var hasValues = @operator is "In" or "NotIn";
        if (!Key().IsMatch(key))
            throw new FormatException($"{path} has '{key}', which is no label's key");
        if (values.FirstOrDefault(v => !Value().IsMatch(v)) is { } wrong)
            throw new FormatException($"{path} has '{wrong}' for {key}, which is no label's value");
        if (hasValues == values.IsEmpty)
            throw new FormatException($"{path} must have {(hasValues ? "values" : "no values")} for {key} with the operator {@operator}");
        return @operator switch
        {
            "In" => values.Length == 1 ? $"{key}={values[0]}" : $"{key} in ({string.Join(',', values)})",
            "NotIn" => values.Length == 1 ? $"{key}!={values[0]}" : $"{key} notin ({string.Join(',', values)})",
            "Exists" => key,
            _ => $"!{key}",
        };
    }

    private static IpAddress? Parse(string? text) => IpAddress.TryParse(text, CultureInfo.InvariantCulture, out var address) ? address : null;

    [GeneratedRegex(@"^[A-Za-z0-9][A-Za-z0-9_./-]*\z")]
    private static partial Regex Key();

    [GeneratedRegex(@"^[A-Za-z0-9_.-]*\z")]
    private static partial Regex Value();
}
