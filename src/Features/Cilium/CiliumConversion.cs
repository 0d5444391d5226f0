namespace Fabric.Cilium;

/// <summary>Converts Cilium's configuration and objects. The result never allows, announces or translates more than the original.</summary>
internal static class CiliumConversion
{
    /// <summary>A converter does not throw for bad input: it leaves the object out, with a note.</summary>
    /// <remarks>The pod pools precede BGP, which advertises them, and BGP precedes the address pools, whose announcement depends on it.</remarks>
    private static readonly Action<CiliumInput, ConversionOutput>[] s_converters =
    [
        SourceSchemas.Report,
        MissingFeatures.Report,
        ValuesConverter.Convert,
        PodPoolConverter.Convert,
        BgpConverter.Convert,
        AddressConverter.Convert,
        PolicyConversion.Convert,
        NetworkPolicyReview.Convert,
    ];

    /// <param name="output">It may have notes from reading the input.</param>
    public static ConversionOutput Run(CiliumInput input, ConversionOutput? output = null)
    {
        output ??= new ConversionOutput();
        foreach (var convert in s_converters)
            convert(input, output);
        OutputChecks.Report(input, output);
        return output;
    }
}
