using System.Text.RegularExpressions;
using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>A CiliumL2AnnouncementPolicy that announces LoadBalancer IPs.</summary>
/// <param name="Interfaces">Empty if any interface will do, or if its regular expressions are not plain names.</param>
internal sealed partial record Layer2Policy(SourceObject Source, ObjectSelector Services, ObjectSelector Nodes, IReadOnlyList<string> Interfaces)
{
    public static List<Layer2Policy> ReadAll(CiliumInput input, ConversionOutput output)
    {
        var policies = new List<Layer2Policy>();
        foreach (var source in output.InEffect(input, SourceKinds.L2Policy, "enable-l2-announcements"))
        {
            output.Attempt(source, () =>
            {
                var spec = SourceField.SpecOf(source);
                var services = spec["serviceSelector"].Selector() ?? Selectors.All;
                if (spec["externalIPs"].IsTrue())
                    NoteExternalIps(source, input, output);
                if (spec["loadBalancerIPs"].IsTrue())
                    policies.Add(new(source, services, spec["nodeSelector"].Selector() ?? Selectors.All, ReadInterfaces(source, spec["interfaces"], output)));
            });
        }
        return policies;
    }

    private static void NoteExternalIps(SourceObject policy, CiliumInput input, ConversionOutput output)
    {
        const string Reason = "Fabric serves externalIPs, but does not announce them by ARP or NDP.";
        const string Remedy = "Give such a Service the type LoadBalancer, and request the address from a pool.";
        var services = input[SourceKinds.Service].Where(service => service.Spec.ItemsAt("externalIPs").Count > 0).ToList();
        foreach (var service in services)
            output.Note(NoteKind.LeftOut, service, "spec.externalIPs", Reason, Remedy);
        if (services.Count == 0 && !input.IsCluster)
            output.Note(NoteKind.Information, policy, "spec.externalIPs", $"{Reason} No Service in these files has any.");
    }

    private static List<string> ReadInterfaces(SourceObject source, SourceField field, ConversionOutput output)
    {
        var names = field.Items().Select(item => PlainName().Match(item.RequiredText())).ToList();
        if (!names.TrueForAll(name => name.Success))
        {
            output.Note(NoteKind.ChangedMeaning, source, field.Path,
                "Fabric takes no regular expressions. It announces on the interface whose subnet has the address, or else on the node's main interface.",
                "If that is the wrong one, list the interfaces' names in the AddressPool's spec.interfaces.");
            return [];
        }
        if (names.Count > 1)
            output.Note(NoteKind.Narrowed, source, field.Path, "A node announces on the first of these interfaces that is up, not on all of them.");
        return [.. names.Select(name => name.Groups["name"].Value.Replace("\\", "", StringComparison.Ordinal))];
    }

    /// <summary>Cilium also matches a part of a name. So an expression without anchors counts as a name only if it ends in a digit, unlike "enp".</summary>
    [GeneratedRegex(@"^(\^?(?<name>([A-Za-z0-9_-]|\\?\.){1,15})\$|(?<name>([A-Za-z0-9_-]|\\?\.){1,14}[0-9]))\z")]
    private static partial Regex PlainName();
}
