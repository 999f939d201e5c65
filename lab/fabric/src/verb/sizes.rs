//! Parses the message sizes of `bench fabric --sizes`.

/// The size of the longest message in bytes.
const LONGEST: usize = 16 << 20;

/// The sizes that one item of `--sizes` stands for.
#[derive(Clone, Debug)]
pub(super) struct SizeSweep(Vec<usize>);

/// Parses a size such as `64K`, or a range such as `2..8M` in which each size is twice the one before.
pub(super) fn parse_sweep(text: &str) -> Result<SizeSweep, String> {
    let (first, last) = text.split_once("..").unwrap_or((text, text));
    let bounds = parse_size(first).zip(parse_size(last)).filter(|(first, last)| first <= last);
    let (first, last) = bounds
        .ok_or("expected a message size from 1 to 16777216 bytes, such as 64K, or a range such as 2..8M")?;
    Ok(SizeSweep(
        std::iter::successors(Some(first), |size| Some(size * 2)).take_while(|size| *size <= last).collect(),
    ))
}

fn parse_size(text: &str) -> Option<usize> {
    let with_unit = [('K', 1 << 10), ('M', 1 << 20)]
        .into_iter()
        .find_map(|(unit, bytes)| Some((text.strip_suffix(unit)?, bytes)));
    let (number, unit) = with_unit.unwrap_or((text, 1));
    number.parse::<usize>().ok()?.checked_mul(unit).filter(|bytes| (1..=LONGEST).contains(bytes))
}

/// Returns all sizes, each once.
pub(super) fn all_sizes(sweeps: &[SizeSweep]) -> Vec<usize> {
    let mut all = Vec::new();
    for size in sweeps.iter().flat_map(|SizeSweep(sizes)| sizes) {
        if !all.contains(size) {
            all.push(*size);
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_doubles_its_size() {
        let sweeps = ["100", "256..2K", "1K", "16M"].map(|text| parse_sweep(text).unwrap());
        assert_eq!(all_sizes(&sweeps), [100, 256, 512, 1024, 2048, 16 << 20]);
        for wrong in ["0", "17M", "4..2", "..8", "1G", "99999999999999999M"] {
            parse_sweep(wrong).unwrap_err();
        }
    }
}
