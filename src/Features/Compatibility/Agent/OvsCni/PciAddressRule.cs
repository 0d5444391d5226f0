using System.Text.RegularExpressions;

namespace Fabric.Compatibility.Agent;

/// <summary>Validates PCI addresses in the kernel's sysfs format.</summary>
internal static partial class PciAddressRule
{
    public const string Description = "a virtual function's PCI address like 0000:03:00.5";

    [GeneratedRegex("^[0-9a-f]{4,8}:[0-9a-f]{2}:[01][0-9a-f]\\.[0-7]\\z")]
    private static partial Regex AddressPattern();

    public static bool IsValid(string text) => AddressPattern().IsMatch(text);
}
